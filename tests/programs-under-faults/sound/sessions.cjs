// Keeps the sessions of a web service in a cluster, with node-redis. A user whose session is lost logs in again.

const { createCluster } = require("@redis/client");
const { NODE_REDIS, addresses, forever, log } = require("./service.cjs");

const USERS = 6;
const LIFETIME_S = 1800;

async function visit(cluster, user) {
  const key = `session:${user}`;
  const session = JSON.parse(await cluster.get(key)) ?? { user, since: Date.now() };
  await cluster.set(key, JSON.stringify({ ...session, seen: Date.now() }), { expiration: { type: "EX", value: LIFETIME_S } });
}

async function main() {
  const rootNodes = addresses("REDIS_NODES").map((address) => ({ socket: address }));
  const cluster = createCluster({
    rootNodes,
    defaults: { ...NODE_REDIS, disableOfflineQueue: true },
    // By default, the client tries a dead node for 5 s before it asks who serves its slots now.
    topologyRefreshOnReconnectionAttemptStrategy: 1000,
  }).on("error", log);
  await cluster.connect();
  await forever(200, (number) => visit(cluster, number % USERS));
}

main();
