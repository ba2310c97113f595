// Fills a cache with ioredis. As is usual behind a proxy it has no ready check, and as a cache it gives up on a request early.

const Redis = require("ioredis");
const { KEEPALIVE_MS, TIMEOUT_MS, endpoint, log, repeat } = require("./service.cjs");

const redis = new Redis({
  ...endpoint,
  enableReadyCheck: false,
  maxRetriesPerRequest: 3,
  connectTimeout: TIMEOUT_MS,
  commandTimeout: TIMEOUT_MS,
  keepAlive: KEEPALIVE_MS,
}).on("error", log);

repeat(150, (number) => redis.set(`page:${number}`, "<html>", "EX", 600));
