// The installed package, with the real program. `ci/test-packages npm` runs this.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import { test } from "node:test";
import { SeawallError, start, VerdictError, withSeawall } from "seawall-sim";
import { send } from "./send.mjs";

/** @import { Deployment } from "seawall-sim" */

/** @param {Deployment} seawall */
function primary(seawall) {
  const url = new URL(seawall.url);
  return { host: url.hostname, port: Number(url.port) };
}

/** @param {Deployment} seawall */
async function pushWithRetry(seawall) {
  await seawall.fault("lose-reply on LPUSH jobs #1");
  return (await send(primary(seawall), "LPUSH jobs job", 2000)) ?? send(primary(seawall), "LPUSH jobs job");
}

test("require and import give the same module", () => {
  assert.equal(createRequire(import.meta.url)("seawall-sim").VerdictError, VerdictError);
});

test("a finding rejects with the verdict", async () => {
  await assert.rejects(withSeawall({}, pushWithRetry), { name: "VerdictError", message: /^FOUND.*duplicate/ });
});

test("a limit allows a finding", async () => {
  assert.equal(await withSeawall({ maxDuplicates: 1, likeRedis: true, seed: undefined }, pushWithRetry), ":2");
});

test("a deployment without traffic is no pass", async () => {
  await assert.rejects((await start()).finish(), VerdictError);
});

test("a refused fault is not hidden by the verdict", async () => {
  await assert.rejects(withSeawall({}, (seawall) => seawall.fault("tickle primary")), SeawallError);
});

test("a wrong option is named", async () => {
  await assert.rejects(start({ maxLosst: 1 }), { name: "SeawallError", message: /--max-losst/ });
});

test("a missing program is named", async (context) => {
  process.env.SEAWALL_SIM = "/missing/program";
  context.after(() => delete process.env.SEAWALL_SIM);
  await assert.rejects(start(), { name: "SeawallError", message: /missing.program cannot be started/ });
});

test("the sentinels name the primary", () =>
  withSeawall({ primaryName: "orders" }, async (seawall) => {
    const named = await send(seawall.sentinels[0], `SENTINEL GET-MASTER-ADDR-BY-NAME ${seawall.primaryName}`);
    assert.equal(named?.split("\r\n").at(-1), String(seawall.nodes[0].port));
    assert.equal(await send(seawall.nodes[0], "SET key value"), "+OK");
  }));

test("a partition has sides, and lasts until heal", () =>
  withSeawall({}, async (seawall) => {
    await seawall.fault("partition 2");
    assert.match(String(await seawall.status()), /fault partition/);
    await seawall.side(1);
    assert.equal(await send(seawall.nodes[1], "GET key", 300), undefined);
    await seawall.side(2);
    assert.equal(await send(seawall.nodes[1], "GET key"), "$-1");
    await seawall.heal();
    assert.doesNotMatch(String(await seawall.status()), /fault/);
    await send(primary(seawall), "SET key value");
  }));

test("a jump expires a key", () =>
  withSeawall({ topology: "single" }, async (seawall) => {
    assert.equal(await send(primary(seawall), "SET key value EX 600"), "+OK");
    await seawall.jump(601);
    assert.equal(await send(primary(seawall), "GET key"), "$-1");
  }));

test("a process that forgets finish ends, and fails", () => {
  const done = spawnSync("node", ["-e", 'require("seawall-sim").start()'], { encoding: "utf8", timeout: 120_000 });
  assert.match(done.stderr, /finish\(\) was not called/);
  assert.equal(done.status, 1);
});

test("an attached helper leaves the verdict to the command", () => {
  const script = `${send} ${primary} require("seawall-sim").withSeawall({}, ${pushWithRetry}).then((it) => console.log("got", it))`;
  const words = ["--offline", "seawall-sim", "test", "--case", "no-fault", "--show-output", "--", "node", "-e", script];
  const done = spawnSync("npx", words, { encoding: "utf8" });
  assert.match(done.stdout + done.stderr, /got :2/);
  assert.match(done.stdout, /duplicate/);
  assert.equal(done.status, 1);
});

/**
 * Starts `serve --verdict`, and waits until it is ready.
 * @param {string[]} command
 */
async function serve(...command) {
  const child = spawn(command[0], [...command.slice(1), "serve", "--verdict", "--for", "300"]);
  await new Promise((resolve) => child.stdout.on("data", (text) => text.includes("ready") && resolve(true)));
  return child;
}

test("the installed command gives its verdict at SIGTERM", { timeout: 120_000 }, async () => {
  const child = await serve("node_modules/.bin/seawall-sim");
  child.kill("SIGTERM");
  assert.deepEqual(await once(child, "close"), [3, null]);
});

// npx signals only the shell that it starts, and Debian's sh stays between it and the program.
test("npx with Bash passes on SIGTERM and the status", { timeout: 120_000 }, async () => {
  const child = await serve("npx", "--offline", "--script-shell=bash", "seawall-sim");
  child.kill("SIGTERM");
  assert.deepEqual(await once(child, "close"), [3, null]);
});
