// What the services for Node share.

const { setTimeout: sleep } = require("node:timers/promises");

const TIMEOUT_MS = 1000;
const KEEPALIVE_MS = 2000;
const endpoint = { host: process.env.REDIS_HOST, port: Number(process.env.REDIS_PORT) };

/** Reads a list of `host:port` from the environment. */
function addresses(variable) {
  return process.env[variable].split(",").map((address) => {
    const [host, port] = address.split(":");
    return { host, port: Number(port) };
  });
}

function log(error) {
  console.error(error?.message ?? error);
}

/** Calls `work` with 0, 1, 2 and so on, and pauses after each call. It logs errors and goes on. */
async function repeat(pauseMs, work) {
  for (let number = 0; ; number++) {
    await work(number).catch(log);
    await sleep(pauseMs);
  }
}

/** Calls `work` until it succeeds. */
async function untilDone(work) {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      log(error);
      await sleep(TIMEOUT_MS);
    }
  }
}

/** Gives up waiting for a request, for libraries that have no timeout for replies. */
function inTime(request) {
  const timeout = sleep(TIMEOUT_MS).then(() => Promise.reject(new Error("no reply in time")));
  return Promise.race([request, timeout]);
}

module.exports = { KEEPALIVE_MS, TIMEOUT_MS, addresses, endpoint, inTime, log, repeat, untilDone };
