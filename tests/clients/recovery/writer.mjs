// ioredis with its default settings: `writer.mjs MODULES KEY PORT...`, where MODULES is the folder that the library is
// installed in. See ci/lib/group_clients/writers.py.

import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const [modules, key, ...ports] = process.argv.slice(2);
const Redis = createRequire(join(modules, "package.json"))("ioredis");
const sentinels = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const primary = new Redis({ sentinels, name: "main" }).on("error", (error) => console.error(error.message));

for (let number = 0; ; number++) {
  try {
    await primary.sadd(key, number);
    console.log(`${number} ok`);
  } catch (error) {
    console.log(`${number} ${error}`.replaceAll("\n", " "));
  }
  await sleep(20);
}
