// The dashboard of `mainstay demo` in a real browser: its layout at two sizes and in light and dark, accessibility, the
// keyboard, hostile text, and a repair that is followed without a reload.
//
// node browser.mjs PROGRAM [--pictures FOLDER]
import { spawn, spawnSync } from "node:child_process";
import { createRequire } from "node:module";
import { readFileSync, mkdirSync } from "node:fs";
import { createInterface } from "node:readline";
import { chromium } from "playwright-core";

const [program, flag, folder] = process.argv.slice(2);
const pictures = flag === "--pictures" ? folder : null;
if (pictures) mkdirSync(pictures, { recursive: true });
const browserPath = process.env.CHROMIUM ?? spawnSync("which", ["chromium"]).stdout.toString().trim();
const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
// After this time a wait fails (milliseconds). Long enough for a machine that runs many other things.
const PATIENCE = 300_000;
const HOSTILE = "<img src=x onerror=alert(1)> =cmd()";

const faults = [];
const check = (right, what) => {
  console.log(`${right ? "ok  " : "FAIL"} ${what}`);
  if (!right) faults.push(what);
};

const demo = spawn(program, ["demo"], { stdio: ["pipe", "pipe", "inherit"] });
const lines = [];
createInterface({ input: demo.stdout }).on("line", (line) => lines.push(line));
const said = async (pattern) => {
  for (let waited = 0; waited < PATIENCE; waited += 100) {
    const found = lines.map((line) => line.match(pattern)).find(Boolean);
    if (found) return found;
    await new Promise((done) => setTimeout(done, 100));
  }
  throw new Error(`the demonstration did not print ${pattern}:\n${lines.join("\n")}`);
};

const browser = await chromium.launch({
  executablePath: browserPath,
  args: ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
});
try {
  const [, address] = await said(/In a browser: (\S+)/);
  const [, kubeconfig] = await said(/KUBECONFIG=(\S+)/);
  await said(/The demonstration continues/);

  const open = async (path, options = {}) => {
    const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, ...options });
    const page = await context.newPage();
    page.on("dialog", (dialog) => {
      check(false, `a dialog opened on ${path}: ${dialog.message()}`);
      void dialog.dismiss();
    });
    page.on("pageerror", (error) => check(false, `an error on ${path}: ${error.message}`));
    page.on("console", (message) => message.type() === "error" && check(false, `${path}: ${message.text()}`));
    await page.goto(address + path);
    return page;
  };

  // A repair, followed on one page that is never loaded again.
  const story = await open("/");
  await story.evaluate(() => (window.kept = true));
  demo.stdin.write("hang full-nodes-0\n");
  const row = story.locator("#attention li", { hasText: "full-nodes-0" });
  await row.getByText("Unhealthy").waitFor({ timeout: PATIENCE });
  if (pictures) await story.screenshot({ path: `${pictures}/fault.png` });
  await row.getByText("Restarting").waitFor({ timeout: PATIENCE });
  if (pictures) await story.screenshot({ path: `${pictures}/repair.png` });
  await row.waitFor({ state: "detached", timeout: PATIENCE });
  const incident = story.locator("#incidents tbody tr", { hasText: "full-nodes-0" });
  await incident.getByText("Done").waitFor({ timeout: PATIENCE });
  check(await story.evaluate(() => window.kept === true), "the repair was followed from fault to recovery without a reload");

  const href = await incident.locator("a").first().getAttribute("href");
  const paths = {
    networks: "/",
    network: "/networks/cosmos",
    validator: "/targets/demo/validators/validators-0",
    target: "/targets/demo/full-nodes/full-nodes-0",
    incidents: "/incidents",
    incident: new URL(href, `${address}/`).pathname,
    search: "/?q=geth",
  };

  demo.stdin.write("hang validators-0\n");
  const stop = spawnSync(program, ["stop", "-n", "mainstay-system", "--why", HOSTILE], { env: { ...process.env, KUBECONFIG: kubeconfig } });
  check(stop.status === 0, "the emergency stop has begun");
  await story.getByText(HOSTILE).first().waitFor({ timeout: PATIENCE });
  check((await story.locator("img").count()) === 0, "text from outside stays text");
  await story.locator("#attention li", { hasText: "validators-0" }).getByText("Blocked").waitFor({ timeout: PATIENCE });

  for (const width of [390, 1440]) {
    for (const colorScheme of ["light", "dark"]) {
      const options = { viewport: { width, height: 900 }, colorScheme, bypassCSP: true };
      for (const [name, path] of Object.entries(paths)) {
        const page = await open(path, options);
        const where = `${name} at ${width} px, ${colorScheme}`;
        const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
        check(wide <= 0, `${where}: no horizontal scrolling`);
        const cut = await page.evaluate(() =>
          [...document.querySelectorAll("main *")]
            .filter((element) => getComputedStyle(element).overflow !== "visible" && element.scrollWidth > element.clientWidth + 1)
            .map((element) => element.textContent.slice(0, 60)),
        );
        check(cut.length === 0, `${where}: no text is cut ${cut.join(" | ")}`);
        await page.evaluate(axe);
        const { violations } = await page.evaluate(() => axe.run());
        const found = violations.map((of) => `${of.id}: ${of.nodes.map((node) => node.html.slice(0, 120)).slice(0, 2).join(" ")}`);
        check(found.length === 0, `${where}: axe finds nothing ${found.join("; ")}`);
        if (pictures) await page.screenshot({ path: `${pictures}/${name}-${width}-${colorScheme}.png`, fullPage: true });
        await page.context().close();
      }
    }
  }

  const keys = await open("/");
  const reached = new Set();
  for (let step = 0; step < 12; step += 1) {
    await keys.keyboard.press("Tab");
    reached.add(
      await keys.evaluate(() => {
        const at = document.activeElement;
        return getComputedStyle(at).outlineStyle === "none" ? null : at.outerHTML.slice(0, 80);
      }),
    );
  }
  check(reached.size >= 11 && !reached.has(null), "every control is reached by the keyboard, and shows its focus");

  const plain = await open("/", { javaScriptEnabled: false });
  check(await plain.getByRole("heading", { name: "Networks worst first" }).isVisible(), "the page works without JavaScript");
  for (const method of ["POST", "PUT", "PATCH", "DELETE"]) {
    const answer = await fetch(address + "/targets/demo/full-nodes/full-nodes-0", { method });
    check(answer.status === 405, `${method} is refused`);
  }
} catch (error) {
  check(false, `${error}`);
} finally {
  await browser.close();
  demo.stdin.end("quit\n");
  demo.kill("SIGTERM");
}
console.log(faults.length === 0 ? "the dashboard passes" : `${faults.length} faults`);
process.exit(faults.length === 0 ? 0 : 1);
