// Adds 120 jobs to a queue of BullMQ through Sentinel, and then works until the queue is empty.
// A worker that kept up would finish its jobs before the server loses them.

const { setTimeout: sleep } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");

/** @param {string} address */
function sentinel(address) {
  const [host, port] = address.split(":");
  return { host, port: Number(port) };
}

/** @param {Error} error */
function log(error) {
  console.error(error.message);
}

async function main() {
  const { REDIS_SENTINELS, REDIS_MASTER_NAME } = process.env;
  if (!REDIS_SENTINELS) throw new Error("REDIS_SENTINELS is not set");
  const connection = { sentinels: REDIS_SENTINELS.split(",").map(sentinel), name: REDIS_MASTER_NAME };
  const done = new Set();
  const queue = new Queue("mail", { connection }).on("error", log);
  for (let number = 0; number < 120; number++) {
    await queue.add("welcome", { number });
    await sleep(10);
  }
  const worker = new Worker("mail", async (job) => done.add(job.data.number).size, { connection }).on("error", log);
  while (await queue.getWaitingCount()) await sleep(100);
  await worker.close();
  await queue.close();
  console.log(`${done.size} of 120 accepted jobs are done`);
}

main();
