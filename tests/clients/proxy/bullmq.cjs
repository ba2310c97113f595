// A producer or a worker of BullMQ with default settings: `bullmq.cjs produce|work HOST PORT`. See ci/lib/proxy/queues.py.

const { createInterface } = require("node:readline");
const { Queue, Worker } = require("bullmq");

const [role, host, port] = process.argv.slice(2);
const connection = { host, port: Number(port) };

async function produce() {
  const queue = new Queue("jobs", { connection }).on("error", console.error);
  for await (const number of createInterface({ input: process.stdin })) {
    await queue.add("work", { number }).then(() => console.log("accepted", number), console.error);
  }
}

function work() {
  new Worker("jobs", async (job) => console.log("done", job.data.number), { connection }).on("error", console.error);
}

(role === "produce" ? produce : work)();
