// Every query of the Grafana boards and of the alerts, answered by a real Prometheus that scrapes `mainstay demo`.
//
// node boards.mjs PROGRAM
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { Program } from "./program.mjs";

const [program] = process.argv.slice(2);
const chart = new URL("../../charts/mainstay/files/", import.meta.url);
/// Metrics that the nodes of the demonstration do not have, or that exist only during a failure.
const ABSENT = /missed_ratio|jail_seconds|disk_used|wallet_runway|client_expiry|feed_overdue|clock_offset|upgrade_seconds|references|health!="Healthy"|target_blocked|reconcile_errors|refusals|remediation_open/;

const sleep = (seconds) => new Promise((done) => setTimeout(done, seconds * 1000));
const demo = new Program(program, ["demo"]);
const folder = mkdtempSync(`${tmpdir()}/mainstay-boards-`);
let prometheus;
let faults = 0;
try {
  const metrics = new URL(await demo.read(/for Prometheus: (\S+)/));
  const port = await new Promise((done) => {
    const server = createServer().listen(0, "127.0.0.1", () => {
      const { port } = server.address();
      server.close(() => done(port));
    });
  });
  const jobs = [{ job_name: "mainstay", honor_labels: true, static_configs: [{ targets: [metrics.host] }] }];
  writeFileSync(`${folder}/prometheus.yml`, JSON.stringify({ global: { scrape_interval: "1s" }, scrape_configs: jobs }));
  prometheus = spawn(
    "prometheus",
    [`--config.file=${folder}/prometheus.yml`, `--storage.tsdb.path=${folder}/data`, `--web.listen-address=127.0.0.1:${port}`],
    { stdio: "ignore" },
  );
  await demo.read(/(The demonstration continues)/);
  await sleep(5);

  const answer = async (query, where) => {
    const url = `http://127.0.0.1:${port}/api/v1/query?query=${encodeURIComponent(query)}`;
    const { status, error, data } = await (await fetch(url)).json();
    const empty = status === "success" && data.result.length === 0 && !ABSENT.test(query);
    if (status !== "success" || empty) {
      faults += 1;
      console.log(`FAIL ${where}: ${error ?? "no result"}: ${query}`);
    }
    return status === "success";
  };
  let queries = 0;
  for (const file of readdirSync(new URL("boards", chart))) {
    for (const { title, targets } of JSON.parse(readFileSync(new URL(`boards/${file}`, chart))).panels) {
      for (const { expr } of targets) {
        // The causes of a short demonstration do not come back, so the lists of causes are asked without their minimum.
        await answer(expr.replace(/ > \d\)$/, ")").replaceAll("$network", ".*").replaceAll(/\$__(rate_interval|interval|range)/g, "30s"), `${file}: ${title}`);
        queries += 1;
      }
    }
  }
  // The metrics that the alerts are about exist; whether each fires is tested with promtool.
  const names = new Set(readFileSync(new URL("alerts.yaml", chart), "utf8").match(/mainstay_\w+/g));
  for (const name of names) await answer(`count(${name})`, "alerts.yaml");
  console.log(`${queries} queries and ${names.size} metrics asked, ${faults} without an answer`);
} catch (error) {
  faults += 1;
  console.log(`FAIL ${error}`);
} finally {
  prometheus?.kill("SIGTERM");
  demo.end();
  await sleep(1);
  rmSync(folder, { recursive: true, force: true });
}
process.exit(faults === 0 ? 0 : 1);
