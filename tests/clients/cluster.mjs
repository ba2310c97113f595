// The cluster client of node-redis or ioredis: `cluster.mjs MODULES LIBRARY MOVING_KEY FAILING_KEY PORT...`. Started by cluster.py,
// which takes each line of output for a method of its Operator, and answers with a line when that has run.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import { createInterface } from "node:readline";

import { until } from "./group.mjs";

const [modules, name, movingKey, failingKey, ...ports] = process.argv.slice(2);
const require = createRequire(join(modules, "package.json"));
const addresses = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const KEYS = Array.from({ length: 100 }, (_, number) => `key:${number}`);
// One in each shard.
const CHANNELS = ["a", "b", "c"];
const GET = "return redis.call('GET', KEYS[1])";

const nodeRedis = {
  async connect(useReplicas) {
    const client = require("redis").createCluster({ rootNodes: addresses.map((socket) => ({ socket })), useReplicas });
    await client.on("error", () => {}).connect();
    return client;
  },
  close: (client) => client.destroy(),
  pipeline: (client) => client.multi().incr("{p}a").incr("{p}a").incr("{p}b").execAsPipeline(),
  transaction: (client) => client.multi().incr("{t}a").incr("{t}a").incr("{t}b").exec(),
  script: (client, key) => client.eval(GET, { keys: [key] }),
  subscribe: (client, channel, listener) => client.sSubscribe(channel, listener),
  publish: (client, channel, message) => client.sPublish(channel, message),
};

const values = (results) => results.map(([error, value]) => error ?? value);

const ioredis = {
  async connect(useReplicas) {
    const options = { scaleReads: useReplicas ? "slave" : "master", shardedSubscribers: true, slotsRefreshTimeout: 60_000 };
    const client = new (require("ioredis").Cluster)(addresses, { lazyConnect: true, ...options });
    client.defineCommand("scripted", { numberOfKeys: 1, lua: GET });
    await client.on("error", () => {}).connect();
    return client;
  },
  close: (client) => client.disconnect(),
  pipeline: (client) => client.pipeline().incr("{p}a").incr("{p}a").incr("{p}b").exec().then(values),
  transaction: (client) => client.multi().incr("{t}a").incr("{t}a").incr("{t}b").exec().then(values),
  script: (client, key) => client.scripted(key),
  subscribe: (client, channel, listener) => client.on("smessage", (from, text) => from === channel && listener(text)).ssubscribe(channel),
  publish: (client, channel, message) => client.spublish(channel, message),
};

const library = { "node-redis": nodeRedis, ioredis }[name];
const forAllKeys = (request) => Promise.all(KEYS.map(request));

async function operator(method) {
  console.log(method);
  await answers.next();
}

async function commands(client) {
  await forAllKeys((key) => client.set(key, key));
  assert.deepEqual(await forAllKeys((key) => client.get(key)), KEYS);
  await assert.rejects(client.rename(KEYS[0], KEYS[1]), /CROSSSLOT/);
  assert.deepEqual(await library.pipeline(client), [1, 2, 1]);
  assert.deepEqual(await library.transaction(client), [1, 2, 1]);
  assert.deepEqual(await forAllKeys((key) => library.script(client, key)), KEYS);
}

async function shardedPubsub(client) {
  const subscriber = await library.connect(false);
  const received = [];
  for (const channel of CHANNELS) await library.subscribe(subscriber, channel, (message) => received.push(message));
  for (const channel of CHANNELS) await library.publish(client, channel, channel);
  await until("all messages arrive", () => received.length >= CHANNELS.length);
  assert.deepEqual(received.sort(), CHANNELS);
  library.close(subscriber);
}

async function replicaReads() {
  await operator("prepare_replicas");
  const reader = await library.connect(true);
  assert.deepEqual(await forAllKeys((key) => reader.get(key)), KEYS);
  await operator("expect_replica_reads");
  library.close(reader);
}

async function countsThrough(client, key, ...changes) {
  assert.equal(await client.incr(key), 1);
  for (const [index, change] of changes.entries()) {
    await operator(change);
    // A library may report errors until it has noticed that a node is gone.
    if (change === "kill") await until(`${name} finds the new primary`, () => client.get(key));
    assert.equal(await client.incr(key), index + 2);
  }
}

const client = await library.connect(false);
await commands(client);
await shardedPubsub(client);
await replicaReads();
await countsThrough(client, movingKey, "open_slot", "close_slot");
await countsThrough(client, failingKey, "hand_over", "kill", "restart");
process.exit(0);
