// Adds jobs to a queue of BullMQ, for a worker in a second process. Both use Sentinel.

const { fork } = require("node:child_process");
const { Queue, Worker } = require("bullmq");
const { forever, ioredisThroughSentinels, log } = require("./service.cjs");

const connection = ioredisThroughSentinels();

if (process.argv[2]) {
  // The blocking read must end before the socket's timeout does.
  new Worker("thumbnails", async (job) => `${job.data.image}.small`, { connection, drainDelay: 1 }).on("error", log);
} else {
  fork(__filename, ["worker"]);
  const queue = new Queue("thumbnails", { connection }).on("error", log);
  // A job's ID makes it harmless that ioredis sends a request again.
  forever(400, (image) => queue.add("resize", { image }, { jobId: `image-${image}`, removeOnComplete: 100 }));
}
