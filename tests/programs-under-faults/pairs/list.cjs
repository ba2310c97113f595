// Passes orders through a list with ioredis. The consumer waits as long as the list is empty, so it cannot have a timeout for replies.

const Redis = require("ioredis");
const { KEEPALIVE_MS, TIMEOUT_MS, endpoint, log, repeat } = require("./service.cjs");

const options = { ...endpoint, connectTimeout: TIMEOUT_MS, keepAlive: KEEPALIVE_MS };
const producer = new Redis({ ...options, commandTimeout: TIMEOUT_MS }).on("error", log);
const consumer = new Redis(options).on("error", log);

repeat(250, (number) => producer.lpush("orders", number));
repeat(10, () => consumer.brpop("orders", 0).then(([, order]) => console.log(`order ${order} is done`)));
