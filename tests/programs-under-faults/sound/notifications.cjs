// Publishes prices and news to a subscriber in a second process. Both use node-redis and one address.

const { fork } = require("node:child_process");
const { setTimeout: sleep } = require("node:timers/promises");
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
  // After a reconnect, node-redis restores only those subscriptions that have succeeded once.
  for (;;) {
    try {
      await client.subscribe("prices", keep);
      await client.pSubscribe("news:*", keep);
      return;
    } catch (error) {
      log(error);
      await sleep(200);
    }
  }
}

if (process.argv[2]) {
  subscribe();
} else {
  fork(__filename, ["subscriber"]);
  publish();
}
