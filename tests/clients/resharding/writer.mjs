// The cluster client of ioredis or node-redis with its default settings: `writer.mjs MODULES PREFIX PORT...`, where MODULES
// is a folder in which one of them is installed. See ci/lib/cluster_clients/clients.py.

import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const [modules, prefix, ...ports] = process.argv.slice(2);
const require = createRequire(join(modules, "package.json"));
const addresses = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const log = (error) => console.error(error.message);

function ioredis() {
  const cluster = new (require("ioredis").Cluster)(addresses).on("error", log);
  return { add: cluster.sadd.bind(cluster), has: cluster.sismember.bind(cluster) };
}

async function nodeRedis() {
  const cluster = require("redis").createCluster({ rootNodes: addresses.map((socket) => ({ socket })) });
  await cluster.on("error", log).connect();
  return { add: cluster.sAdd.bind(cluster), has: cluster.sIsMember.bind(cluster) };
}

const { add, has } = "ioredis" in require("./package.json").dependencies ? ioredis() : await nodeRedis();
for (let number = 0, last = -1; ; number++) {
  try {
    const isThere = last < 0 || (await has(`${prefix}:${last % 32}`, `${last}`));
    await add(`${prefix}:${number % 32}`, `${number}`);
    last = number;
    console.log(`${number} ${isThere ? "ok" : "stale"}`);
  } catch (error) {
    console.log(`${number} ${error.constructor.name} ${error.message}`.replaceAll("\n", " "));
  }
  await sleep(20);
}
