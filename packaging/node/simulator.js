// The process `seawall-sim serve`: its options, its start and its verdict.
const { spawn } = require("node:child_process");
const { once } = require("node:events");
// Taken now, since a test may install fake timers.
const { clearInterval, setInterval } = require("node:timers");
const { TIMEOUT_MS } = require("./control.js");
const { SeawallError, VerdictError } = require("./errors.js");
const { programPath } = require("./programs.js");

/** @import { Options } from "seawall-sim" */

// The exit statuses for findings, and for a run that proves nothing.
const FAILING_VERDICTS = [1, 3];
const PORTS = /^control +(\S+)$.*?^ready\n/ms;

let unfinished = 0;

// A forgotten `finish` must neither hang the process nor pass.
function failUnfinished() {
  console.error("seawall-sim: a deployment has no verdict, because finish() was not called");
  process.exitCode ||= 1;
}

/** @param {Options} options */
function asFlags(options) {
  return Object.entries(options).flatMap(([name, given]) => {
    const flag = `--${name.replace(/[A-Z]/g, "-$&").toLowerCase()}`;
    const values = [given ?? []].flat().filter((value) => value !== false);
    return values.map((value) => (value === true ? flag : `${flag}=${value}`));
  });
}

/**
 * Summaries show only the first line of an error.
 * @param {string} verdict
 */
function headline(verdict) {
  return verdict.match(/^(FOUND|NO PROOF): .*\)$/gm)?.join("; ") ?? "the verdict of seawall-sim";
}

class Simulator {
  #child;
  #closed;
  #output = "";

  /** @param {Options} options */
  constructor(options) {
    const program = programPath("seawall-sim");
    // With --until-eof it ends with this process, even after SIGKILL.
    this.#child = spawn(program, ["serve", "--verdict", "--until-eof", ...asFlags(options)]);
    this.#closed = once(this.#child, "close").catch((error) => {
      throw new SeawallError(`${program} cannot be started: ${error.code}`);
    });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.setEncoding("utf8").on("data", (text) => {
        this.#output += text;
      });
    }
  }

  /** Returns the address of the control port. */
  async ready() {
    const isReady = new Promise((resolve) => this.#child.stdout.on("data", () => PORTS.test(this.#output) && resolve(true)));
    await this.#waitOrKill(Promise.race([isReady, this.#closed]));
    const ports = PORTS.exec(this.#output);
    if (!ports) throw new SeawallError(`seawall-sim has not started:\n${this.#output.trim()}`);
    this.#child.unref();
    for (const pipe of this.#child.stdio) /** @type {import("node:net").Socket} */ (pipe).unref();
    if (++unfinished === 1) process.on("exit", failUnfinished);
    return ports[1];
  }

  async finish() {
    if (--unfinished === 0) process.off("exit", failUnfinished);
    this.#child.stdin.destroy();
    const [status, signal] = await this.#waitOrKill(this.#closed);
    const text = this.#output.replace(PORTS, "").trimEnd();
    if (FAILING_VERDICTS.includes(status)) throw new VerdictError(`${headline(text)}\n\n${text}`);
    if (status !== 0) throw new SeawallError(`seawall-sim has ended with ${signal ?? `status ${status}`}, and without a verdict:\n${text}`);
    return text;
  }

  /**
   * The timer also keeps this process alive meanwhile, and so must outlast the kill.
   * @template T
   * @param {Promise<T>} event
   */
  #waitOrKill(event) {
    const timer = setInterval(() => this.#child.kill("SIGKILL"), TIMEOUT_MS);
    return event.finally(() => clearInterval(timer));
  }
}

module.exports = { Simulator };
