// A running `mainstay demo` or `mainstay drill --dashboard`.
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

/** After this time a wait fails (milliseconds). Long enough for a machine that runs many other things. */
export const PATIENCE = 400_000;

export class Program {
  #lines = [];
  #process;
  #pauses = 0;

  /** @param {string} path @param {string[]} words */
  constructor(path, words) {
    this.#process = spawn(path, words, { stdio: ["pipe", "pipe", "inherit"] });
    createInterface({ input: this.#process.stdout }).on("line", (line) => this.#lines.push(line));
  }

  /** The first group of a line that it has printed or will print, after `skipped` such lines. @param {RegExp} pattern */
  async read(pattern, skipped = 0) {
    for (let waited = 0; waited < PATIENCE && this.#process.exitCode === null; waited += 50) {
      const found = this.#lines.map((line) => line.match(pattern)).filter(Boolean)[skipped];
      if (found) return found[1];
      await sleep(50);
    }
    throw new Error(`the program did not print ${pattern}:\n${this.#lines.join("\n")}`);
  }

  /** @param {string} line */
  type(line) {
    this.#process.stdin.write(`${line}\n`);
  }

  readAddress() {
    return this.read(/In a browser: (\S+)/);
  }

  /** Lets a drill go on, and says whether it has ended. @param {number} seconds */
  async play(seconds) {
    this.type(`${seconds}s`);
    this.#pauses += 1;
    return (await this.read(/^paused at (.*)/, this.#pauses)).includes("the end");
  }

  /** Lets a drill go on until the JSON of a page meets a condition. @param {string} path @param {(view: any) => unknown} holds */
  async playUntil(path, holds) {
    const url = `${await this.readAddress()}/api${path}`;
    while (!holds(await (await fetch(url)).json())) {
      if (await this.play(2)) throw new Error(`the drill has ended before ${holds}`);
    }
  }

  end() {
    this.#process.kill("SIGTERM");
  }
}
