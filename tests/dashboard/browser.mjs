// The dashboard of `mainstay demo` in Chromium: a failover that is followed without a reload, hostile text, the keyboard, and
// commands that are copied.
//
// [SCREENSHOTS=FOLDER] node browser.mjs PROGRAM
import { spawnSync } from "node:child_process";
import { check, checkPage, findLayoutFaults, open, run } from "./pages.mjs";
import { PATIENCE, Program } from "./program.mjs";

const [program] = process.argv.slice(2);
const HOSTILE = "<img src=x onerror=alert(1)> =cmd()";
const patiently = { timeout: PATIENCE };

/** @param {string} address */
async function checkFailover(address) {
  const story = await open(`${address}/`);
  await story.evaluate(() => (window.isKept = true));
  const problem = story.locator(".problem", { hasText: /signer-[ab]-0 does not/ });
  await problem.getByText("Failing over").waitFor(patiently);
  await checkPage("failover-network", `${address}/networks/cosmos`, [".problem", "#groups .box", "#validators .strip"]);
  await checkPage("failover-first", `${address}/`, [".problem"]);
  await problem.getByText(/member [ab] signs/).waitFor(patiently);
  await problem.getByText("failed over").waitFor(patiently);
  check(await story.evaluate(() => window.isKept), "the failover was followed without a reload");
  check((await story.locator(".problem").count()) === 1, "the failover is one entry");
  check(!/failover is blocked/.test(await problem.textContent()), "it does not read as a blocked one");
  const [target, incident] = await Promise.all(
    ["#attention h3 a", "#incidents tbody a"].map((link) => story.locator(link).first().evaluate((of) => of.href)),
  );
  await checkPage("failed-over-first", `${address}/`, [".problem", "#worth .card"]);
  await checkPage("failed-over-network", `${address}/networks/cosmos`, ["#groups .box"]);
  await checkPage("failed-over-target", target, [".steps", "#blocks .strip", ".charts svg"]);
  await checkPage("failed-over-incident", incident, [".steps"]);
  await checkPage("search", `${address}/?q=geth`, ["#found table"]);
  await checkPage("policies", `${address}/policies`);
  return story;
}

/** @param {string} url */
async function checkCopying(url) {
  const page = await open(url, { permissions: ["clipboard-read", "clipboard-write"] });
  await page.getByRole("button", { name: /^Copy mainstay explain/ }).click();
  await page.getByText("Copied").first().waitFor();
  const copied = await page.evaluate(() => navigator.clipboard.readText());
  check(copied === "mainstay explain pod/full-nodes-0 -n demo", `a command is copied: ${copied}`);
}

/** @param {string} url */
async function checkKeyboard(url) {
  const page = await open(url);
  const reached = new Set();
  for (let step = 0; step < 12; step += 1) {
    await page.keyboard.press("Tab");
    reached.add(
      await page.evaluate(() => {
        const at = document.activeElement;
        return getComputedStyle(at).outlineStyle === "none" ? null : at.outerHTML.slice(0, 80);
      }),
    );
  }
  check(reached.size >= 11 && !reached.has(null), "every control is reached by the keyboard, and shows its focus");
}

/** @param {string} url */
async function checkTheCheck(url) {
  const page = await open(url, { viewport: { width: 390, height: 844 } });
  await page.evaluate(() => {
    Object.assign(document.querySelector("footer").style, { width: "2em", wordBreak: "break-all" });
    document.querySelector("header").style.width = "200vw";
  });
  const found = (await page.evaluate(findLayoutFaults)).join();
  check(found.includes("broken: Times") && found.includes("scrolls"), "a broken word and a wide page would be found");
}

await run(async () => {
  const demo = new Program(program, ["demo", "--scenario", "lost"]);
  try {
    const address = await demo.readAddress();
    const story = await checkFailover(address);

    const env = { ...process.env, KUBECONFIG: await demo.read(/KUBECONFIG=(\S+)/) };
    const stop = spawnSync(program, ["stop", "-n", "mainstay-system", "--why", HOSTILE], { env });
    check(stop.status === 0, "the emergency stop has begun");
    await story.locator("#banners", { hasText: HOSTILE }).waitFor(patiently);
    check((await story.locator("img").count()) === 0, "text from outside stays text");
    await checkPage("stopped-first", `${address}/`, [".banner"]);

    const target = `${address}/targets/demo/full-nodes/full-nodes-0`;
    await checkCopying(target);
    await checkKeyboard(`${address}/`);
    await checkTheCheck(`${address}/policies`);
    const plain = await open(`${address}/`, { javaScriptEnabled: false });
    check(await plain.getByRole("heading", { name: "Networks worst first" }).isVisible(), "the page works without JavaScript");
    for (const method of ["POST", "PUT", "PATCH", "DELETE"]) {
      check((await fetch(target, { method })).status === 405, `${method} is refused`);
    }
  } finally {
    demo.end();
  }
});
