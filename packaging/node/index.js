// What a test sees of a deployment. index.d.ts describes it, and tsc checks this file against that.
const { call, splitAddresses } = require("./control.js");
const { SeawallError, VerdictError } = require("./errors.js");
const { startServer, useServer } = require("./server.js");
const { Simulator } = require("./simulator.js");

class Deployment {
  #control;
  #simulator;
  #hasFaults = false;

  /**
   * @param {string} control
   * @param {Record<string, string>} env
   * @param {InstanceType<typeof Simulator> | undefined} simulator
   */
  constructor(control, env, simulator) {
    this.#control = control;
    this.#simulator = simulator;
    this.env = env;
    this.url = env.REDIS_URL;
    this.nodes = splitAddresses(env.REDIS_NODES);
    this.sentinels = splitAddresses(env.REDIS_SENTINELS);
    this.primaryName = env.REDIS_MASTER_NAME ?? "";
    this.isAttached = !simulator;
  }

  /** @param {string} text */
  async fault(text) {
    const [description] = await call(this.#control, "FAULT", text);
    this.#hasFaults = true;
    return description;
  }

  async heal() {
    await call(this.#control, "HEAL");
    this.#hasFaults = false;
  }

  /** @param {number} seconds */
  async jump(seconds) {
    await call(this.#control, "JUMP", String(seconds));
  }

  /** @param {number | string} side */
  async side(side) {
    await call(this.#control, "SIDE", String(side));
  }

  status() {
    return call(this.#control, "STATUS");
  }

  async finish() {
    if (this.isAttached && this.#hasFaults) await this.heal();
    const simulator = this.#simulator;
    this.#simulator = undefined;
    return simulator ? simulator.finish() : "";
  }
}

/** @type {typeof import("seawall-sim").start} */
const start = async (options = {}) => {
  const outer = process.env.SEAWALL_CONTROL ?? "";
  const simulator = outer ? undefined : new Simulator(options);
  const control = simulator ? await simulator.ready() : outer;
  const variables = (await call(control, "ENV")).map((line) => line.split(/=(.*)/s, 2));
  return new Deployment(control, Object.fromEntries(variables), simulator);
};

/** @type {typeof import("seawall-sim").withSeawall} */
const withSeawall = async (options, body) => {
  const deployment = await start(options);
  try {
    const result = await body(deployment);
    await deployment.finish();
    return result;
  } finally {
    // If the body has thrown, the verdict may explain why.
    await deployment.finish().catch((error) => console.error(error.message));
  }
};

// Node reads the names for `import` from this literal.
module.exports = { SeawallError, VerdictError, start, startServer, useServer, withSeawall };
