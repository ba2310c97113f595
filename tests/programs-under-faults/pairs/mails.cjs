// Adds jobs to a queue of BullMQ, and works on them.

const { Queue, Worker } = require("bullmq");
const { KEEPALIVE_MS, TIMEOUT_MS, endpoint, inTime, log, repeat } = require("./service.cjs");

const connection = { ...endpoint, maxRetriesPerRequest: null, connectTimeout: TIMEOUT_MS, keepAlive: KEEPALIVE_MS };
const queue = new Queue("mail", { connection }).on("error", log);
// After an error, a worker would pause for 15 s by default.
const options = { connection, runRetryDelay: 1000 };

new Worker("mail", async (job) => console.log(`mail ${job.data.number} is sent`), options).on("error", log);
repeat(300, (number) => inTime(queue.add("welcome", { number }, { removeOnComplete: true })));
