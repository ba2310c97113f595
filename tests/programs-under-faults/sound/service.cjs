// What the sound programs for Node share: their connections, their log and their main loop.

const { setTimeout: sleep } = require("node:timers/promises");

/** @param {unknown} error */
function log(error) {
  console.error(`${Math.round(performance.now())} ${process.argv[2] ?? "main"}: ${error}`);
}

/** @param {string} variable */
function addresses(variable) {
  return process.env[variable].split(",").map((address) => {
    const [host, port] = address.split(":");
    return { host, port: Number(port) };
  });
}

// With these options, ioredis leaves a server that is silent or no longer the primary.
const IOREDIS = {
  connectTimeout: 1000,
  socketTimeout: 2000,
  retryStrategy: (attempts) => Math.min(attempts * 100, 1000),
  reconnectOnError: (error) => error.message.includes("READONLY"),
};

function ioredisThroughSentinels() {
  return {
    ...IOREDIS,
    sentinels: addresses("REDIS_SENTINELS"),
    name: process.env.REDIS_MASTER_NAME,
    sentinelCommandTimeout: 1000,
    failoverDetector: true,
  };
}

// For node-redis, the socket's timeout also strikes an idle connection, and by default closes the client for good.
const NODE_REDIS = {
  pingInterval: 1000,
  socket: { connectTimeout: 1000, socketTimeout: 2000, reconnectStrategy: (attempts) => Math.min(attempts * 100, 1000) },
};

/**
 * Calls `step` with rising numbers, and logs its errors.
 * @param {number} pauseMs
 * @param {(number: number) => Promise<unknown>} step
 */
async function forever(pauseMs, step) {
  for (let number = 0; ; number++) {
    await step(number).catch(log);
    await sleep(pauseMs);
  }
}

module.exports = { IOREDIS, NODE_REDIS, addresses, forever, ioredisThroughSentinels, log };
