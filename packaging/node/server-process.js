// The process `seawall test-server --control`, which answers each line on its stdin with one on its stdout.
//
// All of this is synchronous. So the URL is known before the next module is imported, fake timers do not matter, and
// nothing here needs to keep the event loop alive.
const childProcess = require("node:child_process");
const { readSync, writeSync } = require("node:fs");
const { SeawallError } = require("./errors.js");
const { programPath } = require("./programs.js");

/** @import { ChildProcessWithoutNullStreams as Child } from "node:child_process" */
/** @import { Readable, Writable } from "node:stream" */

const TIMEOUT_S = 120;
const FIRST_PAUSE_MS = 0.05;
const LONGEST_PAUSE_MS = 2;
const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(4));

/**
 * Jest loads this module anew for each test file, but Node's own modules only once. So one of those holds this worker's
 * servers, by their arguments.
 * @returns {Map<string, Child>}
 */
function sharedChildren() {
  const [holder, key] = [/** @type {any} */ (childProcess), Symbol.for(__filename)];
  holder[key] ??= new Map();
  return holder[key];
}

/**
 * Node has no public way to use a child's pipe synchronously.
 * @param {Readable | Writable} pipe
 * @returns {number | undefined} Nothing once the pipe is closed.
 */
function descriptorOf(pipe) {
  return /** @type {any} */ (pipe)._handle?.fd;
}

/**
 * Returns the bytes that have arrived: none at the pipe's end, and `undefined` if more may come.
 * @param {Readable} pipe
 */
function readAvailable(pipe) {
  const [descriptor, buffer] = [descriptorOf(pipe), Buffer.allocUnsafe(2048)];
  try {
    return buffer.subarray(0, descriptor === undefined ? 0 : readSync(descriptor, buffer));
  } catch (error) {
    return /** @type {NodeJS.ErrnoException} */ (error).code === "EAGAIN" ? undefined : buffer.subarray(0, 0);
  }
}

/**
 * Waits for bytes, and returns none at the pipe's end. The pauses measure the time, since a test may have frozen the clocks.
 * @param {Readable} pipe
 */
function read(pipe) {
  for (let waitedMs = 0; waitedMs < TIMEOUT_S * 1000; ) {
    const bytes = readAvailable(pipe);
    if (bytes) return bytes;
    const pauseMs = Math.min(FIRST_PAUSE_MS + waitedMs / 4, LONGEST_PAUSE_MS);
    Atomics.wait(NEVER_NOTIFIED, 0, 0, pauseMs);
    waitedMs += pauseMs;
  }
  throw new SeawallError(`seawall test-server has not answered within ${TIMEOUT_S} s`);
}

/** @param {Readable} pipe */
function readToEnd(pipe) {
  const parts = [];
  for (let part = read(pipe); part.length > 0; part = read(pipe)) parts.push(part);
  return Buffer.concat(parts).toString();
}

/**
 * In a session of its own it survives a SIGKILL of the runner's process group, and can remove its directory.
 * @param {string[]} words
 */
function spawn(words) {
  const program = programPath("seawall");
  const child = childProcess.spawn(program, ["test-server", "--control", ...words], { detached: true });
  // The event would come too late for the caller.
  child.on("error", () => {});
  if (child.pid === undefined) throw new SeawallError(`${program} cannot be started. Install it, or name it in SEAWALL_SERVER`);
  child.unref();
  for (const pipe of child.stdio) /** @type {import("node:net").Socket} */ (pipe).unref();
  return child;
}

class ServerProcess {
  #child;

  /** @param {Child} child */
  constructor(child) {
    this.#child = child;
  }

  /**
   * Returns when the servers are ready.
   * @param {string[]} words The arguments of `seawall test-server`.
   */
  static start(words) {
    const started = new ServerProcess(spawn(words));
    started.#readLine();
    return started;
  }

  /**
   * Returns this worker's process for these arguments, which it starts or makes as new.
   * @param {string[]} words
   */
  static shared(words) {
    const [children, key] = [sharedChildren(), JSON.stringify(words)];
    const known = children.get(key);
    const shared = known && descriptorOf(known.stdin) !== undefined ? new ServerProcess(known) : ServerProcess.start(words);
    if (shared.#child === known) shared.reset();
    children.set(key, shared.#child);
    return shared;
  }

  variables() {
    return this.#call("env");
  }

  /** @param {string} seconds */
  advance(seconds) {
    this.#call(`advance ${seconds}`);
  }

  reset() {
    return this.#call("reset");
  }

  restart() {
    return this.#call("restart");
  }

  // No other worker waits for this server.
  release() {}

  stop() {
    this.#child.stdin.destroy();
    this.#child.kill();
    readToEnd(this.#child.stdout);
  }

  /**
   * @param {string} command
   * @returns {Record<string, string>}
   */
  #call(command) {
    this.#write(`${command}\n`);
    const [status, ...words] = this.#readLine().split(" ");
    if (status !== "OK") throw new SeawallError(`seawall test-server has refused \`${command}\`: ${words.join(" ")}`);
    return Object.fromEntries(words.map((word) => word.split(/=(.*)/s, 2)));
  }

  /** @param {string} line */
  #write(line) {
    try {
      writeSync(descriptorOf(this.#child.stdin) ?? -1, line);
    } catch {
      throw this.#ended();
    }
  }

  #readLine() {
    let line = Buffer.alloc(0);
    while (!line.includes("\n")) {
      const part = this.#readOrKill();
      if (part.length === 0) throw this.#ended();
      line = Buffer.concat([line, part]);
    }
    return line.toString().trimEnd();
  }

  /** A reply that came after the timeout would be taken for the next one. */
  #readOrKill() {
    try {
      return read(this.#child.stdout);
    } catch (error) {
      this.#child.kill("SIGKILL");
      throw error;
    }
  }

  #ended() {
    this.#child.stdin.destroy();
    return new SeawallError(`seawall test-server has ended. ${readToEnd(this.#child.stderr)}`.trim());
  }
}

module.exports = { ServerProcess };
