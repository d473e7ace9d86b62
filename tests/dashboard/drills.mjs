// The dashboard in Chromium during drills, which run with the presets: an upgrade, a resync, and a switch of an upstream.
//
// [SCREENSHOTS=FOLDER] node drills.mjs PROGRAM
import { checkPage, run } from "./pages.mjs";
import { Program } from "./program.mjs";

const [program] = process.argv.slice(2);

/** @param {string} step @param {string} state */
const hasStep = (step, state) => (view) => view.incidents?.some((of) => of.steps.some((at) => at.step === step && at.state === state));

/** @param {string} name @param {(drill: Program, urls: {first: string, network: string, targets: string}) => Promise<void>} checks */
async function play(name, checks) {
  const drill = new Program(program, ["drill", name, "--dashboard=0"]);
  try {
    const address = await drill.readAddress();
    await drill.read(/^(paused)/);
    const [{ name: policy, namespace, network }] = (await (await fetch(`${address}/api/policies`)).json()).policies;
    const targets = `${address}/targets/${namespace}/${policy}`;
    await checks(drill, { first: `${address}/`, network: `${address}/networks/${network}`, targets });
  } finally {
    drill.end();
  }
}

await run(async () => {
  await play("repair-upgrade", async (drill, { first, network }) => {
    await drill.play(90);
    await checkPage("before-upgrade-network", network, ["#upgrade time[data-left]", "#upgrade .box"]);
    await drill.playUntil("/", hasStep("upgrade", "running"));
    await checkPage("upgrade-first", first, [".problem"]);
    await checkPage("upgrade-network", network, [".problem", "#upgrade .box"]);
  });
  await play("repair-resync", async (drill, { first, targets }) => {
    await drill.playUntil("/", hasStep("resync", "running"));
    await drill.play(20);
    await checkPage("resync-first", first, [".problem"]);
    await checkPage("resync-target", `${targets}/nodes-1`, [".steps .running", ".steps .ahead", ".charts svg"]);
    await drill.playUntil("/", (view) => view.worth.ended === 1 && view.attention.length === 0);
    await checkPage("resynced-first", first, ["#worth .card"]);
    await checkPage("resynced-incidents", `${first}incidents`, ["table"]);
  });
  await play("relayer-upstream-stalls", async (drill, { network }) => {
    await drill.play(60);
    await checkPage("upstream-network", network, ["#partners .used", "#partners .spare"]);
  });
});
