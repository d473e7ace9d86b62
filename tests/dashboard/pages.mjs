// Opens pages in Chromium, and checks their layout and accessibility.
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { chromium } from "playwright-core";

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
/** A folder for a screenshot of each page that is checked. */
const screenshots = process.env.SCREENSHOTS;
const faults = [];

export const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? spawnSync("which", ["chromium"]).stdout.toString().trim(),
  args: ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
});

/** @param {boolean} isRight @param {string} what */
export function check(isRight, what) {
  console.log(`${isRight ? "ok  " : "FAIL"} ${what}`);
  if (!isRight) faults.push(what);
}

/** Runs the checks, and exits with their result. @param {() => Promise<void>} checks */
export async function run(checks) {
  await checks().catch((error) => check(false, `${error.stack}`));
  await browser.close();
  console.log(`${faults.length} faults`);
  process.exit(faults.length === 0 ? 0 : 1);
}

/** @param {string} url @param {import("playwright-core").BrowserContextOptions} options */
export async function open(url, options = {}) {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, ...options });
  const page = await context.newPage();
  page.on("dialog", (dialog) => {
    check(false, `a dialog opened on ${url}: ${dialog.message()}`);
    void dialog.dismiss();
  });
  page.on("pageerror", (error) => check(false, `an error on ${url}: ${error.message}`));
  page.on("console", (message) => message.type() === "error" && check(false, `${url}: ${message.text()}`));
  await page.goto(url);
  return page;
}

/** In the page: what is wrong with its layout. */
export function findLayoutFaults() {
  const found = [];
  if (document.documentElement.scrollWidth > innerWidth) found.push("the page scrolls horizontally");
  for (const element of document.querySelectorAll("main *:not(.skip, thead, thead *, svg)")) {
    const isClipped = getComputedStyle(element).overflow !== "visible" && element.scrollWidth > element.clientWidth + 1;
    if (isClipped) found.push(`cut: ${element.textContent.slice(0, 60)}`);
  }
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const text = texts.currentNode;
    if (text.parentElement.closest(".skip, thead")) continue;
    for (const word of text.data.matchAll(/\S+/g)) {
      const range = new Range();
      range.setStart(text, word.index);
      range.setEnd(text, word.index + word[0].length);
      const tops = [...range.getClientRects()].filter((box) => box.width > 0).map((box) => box.top);
      if (Math.max(...tops) - Math.min(...tops) > 4) found.push(`broken: ${word[0]}`);
    }
  }
  for (const card of document.querySelectorAll(".card")) {
    if (!card.textContent.trim() && !card.querySelector("svg")) found.push(`an empty card in #${card.closest("[id]").id}`);
  }
  return found;
}

/**
 * Checks a page on a phone and on a desktop, light and dark.
 * @param {string} name @param {string} url @param {string[]} shown selectors of what it has to show
 */
export async function checkPage(name, url, shown = []) {
  const page = await open(url, { bypassCSP: true, reducedMotion: "reduce" });
  await page.evaluate(axe);
  for (const selector of shown) check(await page.locator(selector).first().isVisible(), `${name} shows ${selector}`);
  for (const width of [390, 1440]) {
    for (const colorScheme of ["light", "dark"]) {
      await page.setViewportSize({ width, height: 844 });
      await page.emulateMedia({ colorScheme });
      const found = await page.evaluate(findLayoutFaults);
      const { violations } = await page.evaluate(() => axe.run());
      found.push(...violations.map((of) => `axe ${of.id}: ${of.nodes[0].html.slice(0, 160)}`));
      const problem = page.locator(".problem, #story .account").first();
      if ((await problem.count()) > 0 && (await problem.boundingBox()).y > 400) found.push("the problem does not come first");
      check(found.length === 0, `${name} at ${width} px, ${colorScheme} ${found.join("; ")}`);
      if (!screenshots) continue;
      mkdirSync(screenshots, { recursive: true });
      await page.screenshot({ path: `${screenshots}/${name}-${width}-${colorScheme}.png`, fullPage: true });
    }
  }
  await page.context().close();
}
