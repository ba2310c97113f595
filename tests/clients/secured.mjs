// node-redis, ioredis and iovalkey over TLS, with the restricted user of secured.py: `secured.mjs MODULES URL CERT KEY CA`,
// where MODULES is the folder that they are installed in.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

const [modules, url, ...paths] = process.argv.slice(2);
const require = createRequire(join(modules, "package.json"));
const [cert, key, ca] = paths.map((path) => readFileSync(path));
const value = "many records ".repeat(20000);

// Each of these returns a function that connects once, and fails with the first error.
const nodeRedis = (RESP) => (url, tls) =>
  require("redis").createClient({ url, RESP, socket: { ...tls, reconnectStrategy: false } }).on("error", () => {}).connect();

const ioredis = (library) => async (url, tls) => {
  const client = new (require(library))(url, { tls, retryStrategy: () => null }).on("error", () => {});
  try {
    await once(client, "ready");
    return client;
  } catch (error) {
    client.disconnect();
    throw error;
  }
};

async function check(name, connect) {
  const client = await connect(url, { cert, key, ca });
  await client.multi().del("app:key").append("app:key", value).exec();
  assert.equal(await client.get("app:key"), value);
  assert.equal(await client.publish("app:news", "text"), 0);
  await assert.rejects(client.get("other"), /NOPERM/);
  await assert.rejects(client.publish("other", "text"), /NOPERM/);
  await client.quit();
  await assert.rejects(connect(url.replace("@", "-wrong@"), { cert, key, ca }), /WRONGPASS/);
  await assert.rejects(connect(url, { ca }));
  console.log(`${name} over TLS: ok`);
}

await check("node-redis with RESP2", nodeRedis(2));
await check("node-redis with RESP3", nodeRedis(3));
await check("ioredis", ioredis("ioredis"));
await check("iovalkey", ioredis("iovalkey"));
