// The test server of the installed package, with the real program and real clients. `ci/test-packages npm` runs this.
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { after, beforeEach, describe, test } from "node:test";
import { startServer, useServer } from "seawall-sim";
import { send } from "./send.mjs";

describe("a single server", () => {
  const server = useServer({ beforeEach, after }, { config: ["databases 3"] });

  for (const number of [1, 2]) {
    test(`is empty for test ${number}`, async () => assert.equal(await send(server, "INCR count"), ":1"));
  }

  test("has one address and its configuration", async () => {
    assert.equal(process.env.REDIS_URL, `redis://${server.host}:${server.port}`);
    assert.deepEqual([server.nodes, server.sentinels], [[{ host: server.host, port: server.port }], []]);
    assert.match(String(await send(server, "SELECT 3")), /out of range/);
  });

  test("expires a key when its clock moves", async () => {
    await send(server, "SET key value EX 3600");
    await server.advance(3000);
    assert.equal(await send(server, "EXISTS key"), ":1");
    await server.advance(600.5);
    assert.equal(await send(server, "EXISTS key"), ":0");
  });

  test("removes a write that a client sends only at the end of the turn", async () => {
    const socket = net.connect(server.port, server.host);
    await once(socket, "connect");
    setImmediate(() => socket.write("SET late value\r\n"));
    const isAnswered = once(socket, "data");
    await server.reset();
    await isAnswered.finally(() => socket.destroy());
    assert.equal(await send(server, "EXISTS late"), ":0");
  });

  test("refuses to go back in time", () => assert.rejects(server.advance(-1), { name: "SeawallError", message: /refused/ }));

  test("is another process after a restart", async () => {
    const runId = async () => /run_id:\w+/.exec(String(await send(server, "INFO server")))?.[0];
    const before = await runId();
    await server.restart();
    assert.notEqual((await runId()) ?? before, before);
  });
});

describe("a server with sentinels", () => {
  const server = useServer({ beforeEach, after }, { topology: "sentinel" });

  test("is the primary that they name", async () => {
    const named = await send(server.sentinels[0], `SENTINEL GET-MASTER-ADDR-BY-NAME ${server.primaryName}`);
    assert.equal(named?.split("\r\n").at(-1), String(server.port));
    assert.equal(process.env.REDIS_MASTER_NAME, server.primaryName);
  });
});

test("a stopped server is gone, and says so", async () => {
  const server = startServer();
  await server.stop();
  await assert.rejects(once(net.connect(server.port, server.host), "connect"), { code: "ECONNREFUSED" });
  await assert.rejects(server.reset(), { name: "SeawallError", message: /has ended/ });
  await server.stop();
});

test("mistakes are named", () => {
  assert.throws(() => startServer({ config: "maxmemmory 1mb" }), { name: "SeawallError", message: /maxmemmory/ });
  // @ts-expect-error
  assert.throws(() => startServer({ topologie: "single" }), { name: "SeawallError", message: /topologie/ });
  // @ts-expect-error
  assert.throws(() => useServer({ beforeEach }), { name: "SeawallError", message: /afterAll/ });
});

test("a missing server is named", (context) => {
  const named = process.env.SEAWALL_SERVER ?? "";
  process.env.SEAWALL_SERVER = "/missing/program";
  context.after(() => Object.assign(process.env, { SEAWALL_SERVER: named }));
  assert.throws(() => startServer(), { name: "SeawallError", message: /missing.program cannot be started/ });
});
