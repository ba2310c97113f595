// Stores sessions with ioredis, at the primary that the sentinels name.

const Redis = require("ioredis");
const { TIMEOUT_MS, addresses, log, repeat } = require("./service.cjs");

const redis = new Redis({
  sentinels: addresses("REDIS_SENTINELS"),
  name: process.env.REDIS_MASTER_NAME,
  failoverDetector: true,
  connectTimeout: TIMEOUT_MS,
  commandTimeout: TIMEOUT_MS,
  sentinelCommandTimeout: TIMEOUT_MS,
}).on("error", log);

// The client gives up if the sentinels announce a failover while it is asking them for the primary.
redis.on("end", () => setTimeout(() => redis.connect().catch(log), TIMEOUT_MS));

repeat(150, (number) => redis.set(`session:${number}`, "active", "EX", 600));
