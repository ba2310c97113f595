// A chat with node-redis on a cluster. Each of its nine rooms is a sharded channel.

const { createCluster } = require("@redis/client");
const { KEEPALIVE_MS, TIMEOUT_MS, addresses, inTime, log, repeat, untilDone } = require("./service.cjs");

const ROOMS = Array.from({ length: 9 }, (_, number) => `room:${number}`);

function show(text, room) {
  console.log(`${room} received ${text}`);
}

async function main() {
  const cluster = createCluster({
    rootNodes: addresses("REDIS_NODES").map((socket) => ({ socket })),
    defaults: { socket: { connectTimeout: TIMEOUT_MS, keepAlive: true, keepAliveInitialDelay: KEEPALIVE_MS } },
  }).on("error", log);
  await cluster.connect();
  for (const room of ROOMS) await untilDone(() => inTime(cluster.sSubscribe(room, show)));
  for (const room of ROOMS) repeat(700, (number) => inTime(cluster.sPublish(room, `message ${number}`)));
}

main();
