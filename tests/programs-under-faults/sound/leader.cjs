// Two processes compete for a lease, with ioredis and the sentinels of a group. The holder records its progress.

const { fork } = require("node:child_process");
const { randomUUID } = require("node:crypto");
const Redis = require("ioredis");
const { forever, ioredisThroughSentinels, log } = require("./service.cjs");

const LEASE_MS = 3000;
// The server checks the lease together with the write, so a former leader can do no harm.
const RENEW_AND_RECORD = `
  if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
  redis.call('PEXPIRE', KEYS[1], ARGV[2])
  redis.call('SET', KEYS[2], ARGV[3])
  return 1`;

if (!process.argv[2]) fork(__filename, ["rival"]);

const client = new Redis(ioredisThroughSentinels()).on("error", log);
client.defineCommand("renewAndRecord", { numberOfKeys: 2, lua: RENEW_AND_RECORD });
const token = randomUUID();
let isLeader = false;

forever(250, async () => {
  if (isLeader) {
    isLeader = Boolean(await client.renewAndRecord("scheduler:lock", "scheduler:last-tick", token, LEASE_MS, Date.now()));
    if (!isLeader) log("the lease is lost");
  } else if (await client.set("scheduler:lock", token, "PX", LEASE_MS, "NX")) {
    isLeader = true;
    log("this process leads");
  }
});
