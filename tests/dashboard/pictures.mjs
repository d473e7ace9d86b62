// The strip of pictures in README: one incident on a phone, from the fault to the recovery, light and dark.
//
// node pictures.mjs PROGRAM FOLDER
import { fileURLToPath } from "node:url";
import { browser, open, run } from "./pages.mjs";
import { Program } from "./program.mjs";

const [program, folder] = process.argv.slice(2);
const PHONE = { width: 390, height: 660 };
const COLORS = { light: ["#fff", "#1f2328"], dark: ["#0d1117", "#e6edf3"] };

/** @param {any} view */
const findAccount = (view) => view.attention[0]?.account;
/** Each with its caption, the moment, the page, and the part of it at the top. */
const FRAMES = [
  ["A node stalls, and leaves its Service", (view) => findAccount(view)?.done[0]?.state === "done", "", "body"],
  ["It stays so, and is restarted", (view) => findAccount(view)?.next.includes("under way"), "target", ".columns > div + div"],
  ["It has caught up with its siblings", (view) => view.attention.length === 0, "target", "#signals"],
  ["One incident, and no page", (view) => view.worth.ended === 1, "", "#worth h2"],
];

/** @param {{caption: string, picture: Buffer}[]} frames @param {string[]} colors @param {string} path */
async function drawStrip(frames, [background, color], path) {
  const page = await browser.newPage({ viewport: { width: 4 * PHONE.width + 80, height: PHONE.height + 52 } });
  const figures = frames.map(
    ({ caption, picture }, index) =>
      `<figure><figcaption>${index + 1}. ${caption}</figcaption><img src="data:image/png;base64,${picture.toString("base64")}"></figure>`,
  );
  await page.setContent(`<style>
    body { margin: 0; display: flex; justify-content: space-between; background: ${background}; color: ${color} }
    figure { margin: 0 } figcaption { font: 600 17px/44px system-ui, sans-serif }
    img { border: 1px solid #8886; border-radius: 12px }
  </style>${figures.join("")}`);
  await page.screenshot({ path });
}

await run(async () => {
  const drill = new Program(program, ["drill", fileURLToPath(new URL("pictures.yaml", import.meta.url)), "--dashboard=0"]);
  try {
    const address = await drill.readAddress();
    const strips = { light: [], dark: [] };
    let target;
    for (const [caption, holds, place, top] of FRAMES) {
      await drill.playUntil("/", holds);
      const [problem] = (await (await fetch(`${address}/api/`)).json()).attention;
      target ??= `targets/${problem.namespace}/${problem.policy}/${problem.pod}`;
      for (const [colorScheme, frames] of Object.entries(strips)) {
        const page = await open(`${address}/${place && target}`, { viewport: PHONE, colorScheme, reducedMotion: "reduce" });
        await page.locator(top).evaluate((part) => scrollTo(0, part.getBoundingClientRect().top - 14));
        frames.push({ caption, picture: await page.screenshot() });
        await page.context().close();
      }
    }
    for (const [scheme, frames] of Object.entries(strips)) await drawStrip(frames, COLORS[scheme], `${folder}/incident-${scheme}.png`);
  } finally {
    drill.end();
  }
});
