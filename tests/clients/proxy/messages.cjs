// A publisher or a subscriber of a pattern, with node-redis 4.0 and its default settings: `messages.cjs produce|work HOST PORT`.
// See ci/lib/proxy/queues.py.

const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { createClient } = require("@node-redis/client");

const [role, host, port] = process.argv.slice(2);
const client = createClient({ socket: { host, port: Number(port) } }).on("error", console.error);

async function produce() {
  while (!(await client.pubSubNumPat())) await sleep(10);
  for await (const number of createInterface({ input: process.stdin })) {
    await client.publish("jobs:work", number).then(() => console.log("accepted", number), console.error);
  }
}

function work() {
  return client.pSubscribe("jobs:*", (number) => console.log("done", number));
}

client.connect().then(role === "produce" ? produce : work);
