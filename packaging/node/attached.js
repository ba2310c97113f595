// Under `seawall-sim test`, that command's deployment takes the place of a test server.
//
// It is emptied with ordinary commands, since HEAL would end the run's faults. So emptying must outlast each of them.
const dgram = require("node:dgram");
const { once } = require("node:events");
const net = require("node:net");
// Taken now, since a test may install fake timers.
const { setTimeout: sleep } = require("node:timers/promises");
const { call, encode, splitAddress } = require("./control.js");
const { SeawallError } = require("./errors.js");

/** @import { Address } from "seawall-sim" */

const ASYNCHRONOUS_TOPOLOGIES = ["sentinel", "replicated", "cluster"];
const ATTEMPTS = 600;
const UNCONFIRMED_ATTEMPTS = 25;
const PAUSE_MS = 100;
const TURN_PAUSE_MS = 10;
const REPLY_TIMEOUT_MS = 1000;
const WAIT_TIMEOUT_MS = 100;
const PRIMARY_WITH_SLOTS = /^\w+ (\S+)@\S+ \S*master.*connected \d/gm;
const END = "end-of-replies";

/**
 * A lock among workers. It is the UDP port with the control port's number, which leaves no file, and ends with its process
 * or thread. Some builds of Node.js ignore the name of an abstract socket.
 * @type {Promise<dgram.Socket> | undefined}
 */
let turn;

/** @param {string} control */
async function waitForTurn(control) {
  for (;;) {
    // Without `exclusive`, the workers of node:cluster would share the socket.
    const socket = dgram.createSocket("udp4").bind({ address: "127.0.0.1", port: splitAddress(control).port, exclusive: true });
    try {
      await once(socket, "listening");
      return socket.unref();
    } catch (error) {
      socket.close();
      if (/** @type {NodeJS.ErrnoException} */ (error).code !== "EADDRINUSE") throw error;
      await sleep(TURN_PAUSE_MS);
    }
  }
}

/** @param {net.Socket} socket */
async function readReplies(socket) {
  let replies = "";
  for await (const chunk of socket) {
    replies += chunk;
    const refusal = /^-(.*)\r\n/m.exec(replies);
    if (refusal) throw new Error(refusal[1]);
    if (replies.endsWith(`${END}\r\n`)) return replies;
  }
  throw new Error("the connection was closed");
}

/** All workers of a suite share it. So a worker has it alone from `reset` to `release`, and the others wait. */
class AttachedDeployment {
  #control;
  #variables;
  /**
   * For each primary's port, the number of flushes in a row that some replica has not confirmed.
   * @type {Map<number, number>}
   */
  #unconfirmed = new Map();

  /**
   * The control port cannot be asked synchronously, so the addresses are those that this process has inherited.
   * @param {string} control
   */
  constructor(control) {
    this.#control = control;
    const inherited = Object.entries(process.env).filter(([name]) => /^(REDIS|SEAWALL)_/.test(name));
    this.#variables = /** @type {Record<string, string>} */ (Object.fromEntries(inherited));
  }

  variables() {
    return { ...this.#variables };
  }

  /** @param {string} seconds */
  async advance(seconds) {
    await call(this.#control, "JUMP", seconds);
  }

  async reset() {
    turn ??= waitForTurn(this.#control);
    await turn;
    for (let attempt = 1; ; attempt++) {
      const failure = await this.#emptyAll().catch((error) => error);
      if (!failure) return this.variables();
      if (attempt === ATTEMPTS) throw new SeawallError(`the simulated deployment cannot be emptied: ${failure.message}`);
      await sleep(PAUSE_MS);
    }
  }

  restart() {
    return this.reset();
  }

  async release() {
    const taken = turn;
    turn = undefined;
    (await taken)?.close();
  }

  stop() {
    return this.release();
  }

  async #emptyAll() {
    const [primaries, nodes] = [await this.#primaries(), this.#variables.REDIS_NODES.split(",")];
    const isAsynchronous = ASYNCHRONOUS_TOPOLOGIES.includes(this.#variables.SEAWALL_TOPOLOGY);
    for (const primary of primaries) await this.#empty(primary, isAsynchronous ? Math.floor(nodes.length / primaries.length) - 1 : 0);
  }

  async #primaries() {
    const entry = { host: this.#variables.REDIS_HOST, port: Number(this.#variables.REDIS_PORT) };
    if (!this.#variables.SEAWALL_TOPOLOGY.endsWith("cluster")) return [entry];
    const nodes = await this.#exchange(entry, ["CLUSTER", "NODES"]);
    return [...nodes.matchAll(PRIMARY_WITH_SLOTS)].map((found) => splitAddress(found[1]));
  }

  /**
   * Unless each replica confirms FLUSHALL, a failover could bring the keys back. One that stays away is given up.
   * @param {Address} primary
   * @param {number} replicas
   */
  async #empty(primary, replicas) {
    const info = await this.#exchange(primary, ["INFO", "replication", "memory"]);
    const functions = /number_of_libraries:[1-9]/.test(info) ? [["FUNCTION", "FLUSH"]] : [];
    const replies = await this.#exchange(primary, ...functions, ["FLUSHALL"], ["WAIT", `${replicas}`, `${WAIT_TIMEOUT_MS}`]);
    const confirmed = Number(/\n:(\d+)/.exec(replies)?.[1]);
    const attempts = confirmed < replicas ? (this.#unconfirmed.get(primary.port) ?? 0) + 1 : 0;
    this.#unconfirmed.set(primary.port, attempts);
    const isEnough = confirmed > 0 || !/connected_slaves:[1-9]/.test(info);
    if (confirmed < replicas && (attempts < UNCONFIRMED_ATTEMPTS || !isEnough)) {
      throw new Error(`${confirmed} of ${replicas} replicas have confirmed FLUSHALL`);
    }
  }

  /**
   * Returns the replies as they are on the wire. An error among them is thrown.
   * @param {Address} address
   * @param {string[][]} commands
   */
  #exchange(address, ...commands) {
    const { REDIS_USERNAME: user = "default", REDIS_PASSWORD: password } = this.#variables;
    const login = password ? [["AUTH", user, password]] : [];
    const socket = net.connect(address).setEncoding("utf8");
    socket.setTimeout(REPLY_TIMEOUT_MS, () => socket.destroy(new Error("timed out")));
    socket.write([...login, ...commands, ["ECHO", END]].map(encode).join(""));
    return readReplies(socket);
  }
}

module.exports = { AttachedDeployment };
