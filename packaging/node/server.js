// What a test sees of its server. index.d.ts describes it, and tsc checks this file against that.
// Taken now, since a test may install fake timers.
const { setImmediate: nextTurn } = require("node:timers/promises");
const { AttachedDeployment } = require("./attached.js");
const { splitAddress, splitAddresses } = require("./control.js");
const { SeawallError } = require("./errors.js");
const { ServerProcess } = require("./server-process.js");

/** @import { ServerOptions } from "seawall-sim" */

// Under `seawall-sim test` a file waits in its first hook for the other files. That command limits the time.
const HOOK_TIMEOUT_MS = 2 ** 31 - 1;
// Not each topology has these. An inherited one would lead the program to other servers.
const OPTIONAL_VARIABLES = ["REDIS_SENTINELS", "REDIS_MASTER_NAME"];

class Server {
  #backend;

  /** @param {InstanceType<typeof AttachedDeployment | typeof ServerProcess>} backend */
  constructor(backend) {
    this.#backend = backend;
    this.env = backend.variables();
    this.isAttached = backend instanceof AttachedDeployment;
  }

  get url() {
    return this.env.REDIS_URL;
  }

  get host() {
    return splitAddress(new URL(this.url).host).host;
  }

  get port() {
    return Number(new URL(this.url).port);
  }

  get nodes() {
    return splitAddresses(this.env.REDIS_NODES);
  }

  get sentinels() {
    return splitAddresses(this.env.REDIS_SENTINELS);
  }

  get primaryName() {
    return this.env.REDIS_MASTER_NAME ?? "";
  }

  /** @param {number} seconds */
  async advance(seconds) {
    // Clients may write at the end of this turn of the event loop. Their commands must come before the clock moves.
    await nextTurn();
    await this.#backend.advance(Number(seconds).toFixed(3));
  }

  async reset() {
    // A write that the last test has not awaited must not land in the next one.
    await nextTurn();
    this.env = await this.#backend.reset();
  }

  async restart() {
    this.env = await this.#backend.restart();
  }

  async release() {
    await this.#backend.release();
  }

  async stop() {
    await this.#backend.stop();
  }
}

/** @param {ServerOptions} options */
function asArguments(options) {
  if (typeof options !== "object") throw new SeawallError('the options of a server are an object, such as { topology: "cluster" }');
  const { topology = "single", config = [], ...unknown } = options;
  if ([config].flat().some((text) => typeof text !== "string")) throw new SeawallError('config takes lines of redis.conf, such as ["maxmemory 10mb"]');
  const [name] = Object.keys(unknown);
  if (name) throw new SeawallError(`${name} is no option of a server. It has topology and config`);
  const lines = [config].flat().flatMap((text) => text.split("\n").map((line) => line.trim()));
  return [topology, ...lines.filter(Boolean).flatMap((line) => ["--set", line])];
}

/**
 * @param {ServerOptions} options
 * @param {typeof ServerProcess.start} getProcess
 */
function startOrAttach(options, getProcess) {
  const [words, control] = [asArguments(options), process.env.SEAWALL_CONTROL];
  return new Server(control ? new AttachedDeployment(control) : getProcess(words));
}

/** @param {Server} server */
function exportVariables(server) {
  for (const name of OPTIONAL_VARIABLES) delete process.env[name];
  Object.assign(process.env, server.env);
}

/** @type {typeof import("seawall-sim").startServer} */
const startServer = (options = {}) => startOrAttach(options, ServerProcess.start);

/** @type {typeof import("seawall-sim").useServer} */
const useServer = (hooks, options = {}) => {
  const afterAll = hooks && ("afterAll" in hooks ? hooks.afterAll : hooks.after);
  if (!afterAll || !hooks.beforeEach) throw new SeawallError("useServer needs the runner's hooks: { beforeEach, afterAll } or { beforeEach, after }");
  const server = startOrAttach(options, ServerProcess.shared);
  exportVariables(server);
  // Jest and Vitest take a timeout here. node:test has none by default, and ignores it.
  /** @type {(body: () => Promise<void>, timeoutMs: number) => unknown} */
  const beforeEach = hooks.beforeEach;
  beforeEach(() => server.reset().then(() => exportVariables(server)), HOOK_TIMEOUT_MS);
  // The server goes on, so that the file's own hooks can still close their clients, and the next file can use it.
  afterAll(() => server.release());
  return server;
};

module.exports = { startServer, useServer };
