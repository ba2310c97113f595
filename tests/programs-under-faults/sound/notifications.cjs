// Publishes prices and news to a subscriber in a second process. Both use node-redis and one address.

const { fork } = require("node:child_process");
const { createClient } = require("@redis/client");
const { NODE_REDIS, forever, log } = require("./service.cjs");

function connect() {
  return createClient({ ...NODE_REDIS, url: process.env.REDIS_URL })
    .on("error", log)
    .connect();
}

async function publish() {
  const client = await connect();
  await forever(150, (number) => client.publish(number % 2 ? "prices" : "news:sport", `message ${number}`));
}

async function subscribe() {
  const client = await connect();
  const latest = new Map();
  const keep = (message, channel) => latest.set(channel, message);
  await client.subscribe("prices", keep);
  await client.pSubscribe("news:*", keep);
}

if (process.argv[2]) {
  subscribe();
} else {
  fork(__filename, ["subscriber"]);
  publish();
}
