// Fetches 12 pages under a rate limit, and then ends. The limit is kept by a script, with ioredis and one address.

const { randomUUID } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");
const { IOREDIS, log } = require("./service.cjs");

const PAGES = 12;
const PAGES_PER_SECOND = 4;
// Each permit has an ID, so that a repeated request does not take a second one.
const ADMIT = `
  local permit, now, limit = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3])
  redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, now - 1000)
  if redis.call('ZSCORE', KEYS[1], permit) then return 1 end
  if redis.call('ZCARD', KEYS[1]) >= limit then return 0 end
  redis.call('ZADD', KEYS[1], now, permit)
  redis.call('PEXPIRE', KEYS[1], 60000)
  return 1`;

async function main() {
  const client = new Redis(process.env.REDIS_URL, IOREDIS).on("error", log);
  client.defineCommand("admit", { numberOfKeys: 1, lua: ADMIT });
  for (let page = 0; page < PAGES; page++) {
    const permit = randomUUID();
    do await sleep(150);
    while (!(await client.admit("limit:crawler", permit, Date.now(), PAGES_PER_SECOND).catch(log)));
  }
  console.log(`${PAGES} pages are fetched`);
  client.disconnect();
}

main();
