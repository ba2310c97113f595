// Publishes news with node-redis 4.0, and subscribes to them.

const { createClient } = require("@node-redis/client");
const { KEEPALIVE_MS, TIMEOUT_MS, endpoint, inTime, log, repeat, untilDone } = require("./service.cjs");

async function connect() {
  const client = createClient({ socket: { ...endpoint, connectTimeout: TIMEOUT_MS, keepAlive: KEEPALIVE_MS } }).on("error", log);
  await client.connect();
  return client;
}

async function main() {
  const [publisher, subscriber] = await Promise.all([connect(), connect()]);
  await untilDone(() => subscriber.subscribe("news", (text) => console.log(`received ${text}`)));
  await repeat(150, (number) => inTime(publisher.publish("news", `item ${number}`)));
}

main();
