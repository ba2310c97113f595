// Whole suites under node:test, Vitest and Jest: workers, fake timers, kills and faults. `ci/test-packages npm` runs this.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

/** @import { TestContext } from "node:test" */
/** @typedef {{ head: string, fakeTimers: string, realTimers: string, command: string[] }} Runner */

const TIMEOUT_MS = 300_000;
const FILES = ["a", "b", "c", "d"].map((name) => `${name}.test.js`);
const VITEST = {
  head: 'import { afterAll, beforeEach, test, vi } from "vitest";',
  fakeTimers: "vi.useFakeTimers();",
  realTimers: "vi.useRealTimers();",
};
const JEST = { head: "", fakeTimers: "jest.useFakeTimers({ doNotFake: ['nextTick'] });", realTimers: "jest.useRealTimers();" };
/** @type {Record<string, Runner>} */
const RUNNERS = {
  "node:test": {
    head: 'import { after as afterAll, beforeEach, mock, test } from "node:test";',
    fakeTimers: "mock.timers.enable();",
    realTimers: "mock.timers.reset();",
    command: ["node", "--test", "--test-concurrency=2", ...FILES],
  },
  "Vitest in processes": { ...VITEST, command: vitest("--pool=forks") },
  "Vitest in threads": { ...VITEST, command: vitest("--pool=threads") },
  "Vitest without isolation": { ...VITEST, command: vitest("--pool=threads", "--no-isolate") },
  "Jest in processes": { ...JEST, command: jest("--maxWorkers=2", "--no-cache") },
  "Jest in threads": { ...JEST, command: jest("--maxWorkers=2", "--no-cache", "--workerThreads") },
  "Jest in one process": { ...JEST, command: jest("--detectOpenHandles") },
};
// An application that connects when it is imported, with both common clients.
const APPLICATION = `
import { Redis } from "ioredis";
import { createClient } from "redis";
const first = new Redis(process.env.REDIS_URL);
const second = createClient({ url: process.env.REDIS_URL });
export { first, second };`;

/** @param {string[]} options */
function vitest(...options) {
  return [path.resolve("node_modules/.bin/vitest"), "run", "--maxWorkers=2", "--testTimeout=60000", ...options];
}

/** @param {string[]} options */
function jest(...options) {
  return [path.resolve("node_modules/.bin/jest"), "--testTimeout=60000", ...options];
}

/** @param {string} source */
function asCommonJs(source) {
  const required = source.replace(/^import (.*) from (.*);$/gm, "const $1 = require($2);");
  return required.replace(/^export (.*);$/gm, "module.exports = $1;");
}

/**
 * Writes a project in which each test file has this body. Vitest and Jest load the set-up by their configuration.
 * @param {TestContext} context
 * @param {Runner} runner
 * @param {string} body
 */
function writeProject(context, runner, body) {
  const [folder, isJest] = [mkdtempSync(path.resolve("suite-")), !runner.head];
  context.after(() => rmSync(folder, { recursive: true }));
  const head = `${runner.head}\nimport assert from "node:assert";\nimport { server } from "./setup.js";\n`;
  const sources = {
    "setup.js": `${runner.head}\nimport { useServer } from "seawall-sim";\nconst server = useServer({ beforeEach, afterAll });\nexport { server };`,
    "app.js": APPLICATION,
    ...Object.fromEntries(FILES.map((name) => [name, head + body])),
  };
  for (const [name, source] of Object.entries(sources)) writeFileSync(path.join(folder, name), isJest ? asCommonJs(source) : source);
  writeFileSync(path.join(folder, "vitest.config.mjs"), 'export default { test: { setupFiles: ["./setup.js"] } };');
  const manifest = { type: isJest ? "commonjs" : "module", jest: { setupFilesAfterEnv: ["./setup.js"], transform: {} } };
  writeFileSync(path.join(folder, "package.json"), JSON.stringify(manifest));
  mkdirSync(path.join(folder, "temporary"));
  return folder;
}

/**
 * Each test fails if another test or worker uses its server.
 * @param {Runner} runner
 */
function suite(runner) {
  return `
import { first, second } from "./app.js";
beforeEach(() => Promise.all([second.isOpen || second.connect(), first.status === "end" && first.connect()]));
afterAll(() => Promise.all([second.close(), new Promise((resolve) => first.once("end", resolve).quit())]));
for (const number of [1, 2, 3]) {
  test("counts alone " + number, async () => {
    for (let count = 1; count < 20; count += 2) assert.deepEqual([await first.incr("count"), await second.incr("count")], [count, count + 1]);
  });
}
test("expires with fake timers", async () => {
  await first.set("key", "value", "EX", 5);
  ${runner.fakeTimers}
  await server.advance(6);
  assert.equal(await first.get("key"), null);
  await server.reset();
  ${runner.realTimers}
});`;
}

/**
 * A runner that finds the variable of node:test would take itself for a part of this run.
 * @param {string} folder
 */
function inProject(folder) {
  return { cwd: folder, env: { ...process.env, NODE_TEST_CONTEXT: undefined, TMPDIR: path.join(folder, "temporary") } };
}

/**
 * @param {string} folder
 * @param {string[]} command
 */
function expectPass(folder, [program, ...words]) {
  const done = spawnSync(program, words, { ...inProject(folder), encoding: "utf8", timeout: TIMEOUT_MS });
  const output = done.stdout + done.stderr;
  assert.equal(done.status, 0, output);
  assert.match(output, /16 passed|pass 16/);
  assert.doesNotMatch(output, /did not exit|failed to exit|prevents/);
  // Jest lists each open handle with its stack. It always lists one that node-redis makes when it is imported.
  assert.doesNotMatch(output, /useServer|setup\.js/);
}

/**
 * The servers' directories, and the processes of `seawall` that have this project's TMPDIR.
 * @param {string} folder
 */
function leftovers(folder) {
  const temporary = path.join(folder, "temporary");
  const isOurs = (/** @type {string} */ pid) => fileOf(pid, "comm").startsWith("seawall") && fileOf(pid, "environ").includes(temporary);
  return [...readdirSync(temporary).filter((name) => name.startsWith("seawall")), ...readdirSync("/proc").filter(isOurs)];
}

/**
 * @param {string} pid
 * @param {string} name
 */
function fileOf(pid, name) {
  try {
    return readFileSync(`/proc/${pid}/${name}`, "utf8");
  } catch {
    return "";
  }
}

/** @param {() => boolean} condition */
async function waitUntil(condition) {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!condition()) {
    assert.ok(performance.now() < deadline, `it stays false: ${condition}`);
    await sleep(50);
  }
}

for (const [name, runner] of Object.entries(RUNNERS)) {
  test(`${name}: each test is alone, and nothing is left`, async (context) => {
    const folder = writeProject(context, runner, suite(runner));
    expectPass(folder, runner.command);
    await waitUntil(() => leftovers(folder).length === 0);
  });
}

for (const name of ["node:test", "Vitest in threads", "Jest in processes"]) {
  const runner = RUNNERS[name];

  test(`${name}: workers take turns at a simulated deployment, which is emptied under a fault`, (context) => {
    const simulator = [path.resolve("node_modules/.bin/seawall-sim"), "test", "--max-lag", "any", "--show-output"];
    expectPass(writeProject(context, runner, suite(runner)), [...simulator, "--fault", "lose-reply on FLUSHALL #2-5", "--", ...runner.command]);
  });

  test(`${name}: SIGKILL of the process group leaves nothing`, async (context) => {
    const body = 'import fs from "node:fs";\ntest("waits", () => new Promise(() => setInterval(() => fs.writeFileSync("waiting", ""), 50)));';
    const folder = writeProject(context, runner, body);
    const child = spawn(runner.command[0], runner.command.slice(1), { ...inProject(folder), detached: true, stdio: "ignore" });
    await waitUntil(() => existsSync(path.join(folder, "waiting")) || child.exitCode !== null);
    const running = leftovers(folder);
    process.kill(-Number(child.pid), "SIGKILL");
    await once(child, "exit");
    assert.notDeepEqual(running, []);
    await waitUntil(() => leftovers(folder).length === 0);
  });
}
