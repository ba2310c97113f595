// The workloads of ci/lib/proxy/workloads.py with ioredis: `counter.cjs NAME HOST PORT once|retry`.

const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const [name, host, port, mode] = process.argv.slice(2);
const PAUSE_MS = 10;
const SCRIPT = "return redis.call('INCR', KEYS[1])";
const ONCE = { retryStrategy: null, maxRetriesPerRequest: 0, autoResendUnfulfilledCommands: false, autoResubscribe: false };
let isStopped = false;

function report(...words) {
  console.log(words.join(" ").replaceAll("\n", " "));
}

function connect(workload) {
  const options = { host, port: Number(port), db: 5, username: "app", password: "secret", connectionName: name };
  const client = new Redis({ ...options, ...(mode === "once" ? ONCE : {}) });
  client.on("error", (error) => report(workload, "error", error));
  return client.on("end", () => report(workload, "error", "the connection was closed"));
}

async function results(batch) {
  return (await batch.exec()).map(([error, result]) => {
    if (error) throw error;
    return result ?? 0;
  });
}

// Each workload returns its step, which gets its own number.
const workloads = {
  incr: (client, key) => async () => [await client.incr(key)],
  pipeline: (client, key) => () => results(client.pipeline().get(key).incr(key).get(key).incr(key).get(key)),
  transaction: (client, key) => () => results(client.multi().incr(key).incr(key)),
  script: async (client, key) => {
    const digest = await client.script("LOAD", SCRIPT);
    return async () => [await client.evalsha(digest, 1, key)];
  },
  session: (client) => async () => [await client.acl("WHOAMI"), await client.client("GETNAME")],
  push: (client) => (number) => client.rpush(`${name}:queue`, number).then(() => [number]),
  pop: (client) => async () => (await client.blpop(`${name}:queue`, 0)).slice(1),
  publish: (client) => (number) => client.publish(`${name}:channel`, number).then(() => [number]),
};

// After an error the workload is prepared again, which loads its script.
async function repeat(workload) {
  const client = connect(workload);
  let step = null;
  let number = 1;
  while (workload === "pop" || !isStopped) {
    try {
      step ??= await workloads[workload](client, `${name}:${workload}`);
      report(workload, ...(await step(number)));
      number++;
      if (workload !== "pop") await sleep(PAUSE_MS);
    } catch (error) {
      report(workload, "error", error);
      step = null;
      await sleep(10 * PAUSE_MS);
    }
  }
  report(workload, "done");
}

async function main() {
  process.stdin.resume().on("end", () => {
    isStopped = true;
  });
  const subscriber = connect("subscribe").on("message", (_, message) => report("subscribe", message));
  await new Promise((resolve) => subscriber.once("ready", resolve));
  await subscriber.subscribe(`${name}:channel`);
  Object.keys(workloads).forEach(repeat);
}

main();
