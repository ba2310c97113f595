// redis-om for Node: `on_redis_om.mjs MODULES PORT`, where MODULES is the folder that it is installed in.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";

import { until } from "../group.mjs";

const [modules, port] = [process.argv[2], Number(process.argv[3])];
const require = createRequire(join(modules, "package.json"));
const { createClient } = require("redis");
const { EntityId, Repository, Schema } = require("redis-om");

const FIELDS = {
  owner: { type: "string" },
  about: { type: "text" },
  beds: { type: "number", sortable: true },
  built: { type: "date", sortable: true },
  open: { type: "boolean" },
  place: { type: "point" },
  offers: { type: "string[]" },
};
const hut = (owner, about, beds, day, open, longitude, offers) => (
  { owner, about, beds, built: new Date(day), open, place: { longitude, latitude: 46.5 }, offers }
);
const HUTS = {
  lake: hut("Alpine Club", "Wooden cabin beside a frozen lake", 12, "1931-06-01", true, 8, ["meals", "hot water"]),
  pass: hut("Alpine Club", "Stone shelter below the windy pass", 40, "1988-09-15", false, 8.1, ["meals"]),
  wood: hut("mia@example.org", "Two cabins between wooden bridges", 4, "2015-03-20", true, 10, ["sauna", "hot water"]),
};
// Each query, and the IDs that it finds.
const QUERIES = [
  [(it) => it, "lake pass wood"],
  [(it) => it.where("owner").equals("Alpine Club"), "lake pass"],
  [(it) => it.where("owner").equals("mia@example.org"), "wood"],
  [(it) => it.where("owner").not.equals("Alpine Club"), "wood"],
  [(it) => it.where("about").matches("cabin"), "lake wood"],
  [(it) => it.where("about").matches("shel*"), "pass"],
  [(it) => it.where("about").matchesExactly("wooden cabin"), "lake"],
  [(it) => it.where("about").matches("frozan", { fuzzyMatching: true }), "lake"],
  [(it) => it.where("beds").between(4, 12), "lake wood"],
  [(it) => it.where("beds").greaterThan(12), "pass"],
  [(it) => it.where("built").before(new Date("1950-01-01")), "lake"],
  [(it) => it.where("built").on(HUTS.pass.built), "pass"],
  [(it) => it.where("open").true(), "lake wood"],
  [(it) => it.where("open").false(), "pass"],
  [(it) => it.where("place").inRadius((circle) => circle.origin(8, 46.5).radius(20).kilometers), "lake pass"],
  [(it) => it.where("offers").contains("hot water"), "lake wood"],
  [(it) => it.where("offers").containsOneOf("sauna", "skis"), "wood"],
  [(it) => it.where("open").true().and((any) => any.where("beds").greaterThan(10).or("offers").contains("skis")), "lake"],
];

const client = await createClient({ socket: { host: "127.0.0.1", port, reconnectStrategy: false } }).connect();

async function expectFound(search, ids) {
  assert.equal((await search.return.allIds()).sort().join(" "), ids, search.query);
}

/** createIndex() first drops the index, and goes on only if it knows the error for a missing one. */
async function indexed(schema) {
  const repository = new Repository(schema, client);
  await repository.createIndex();
  await until("the keys are indexed", async () => {
    // The client's ft.info() takes this item from a position that it no longer has.
    const info = await client.sendCommand(["FT.INFO", schema.indexName]);
    return Number(info[info.indexOf("indexing") + 1]) === 0;
  });
  return repository;
}

async function check(dataStructure) {
  const schemaOf = (fields) => new Schema(`hut-${dataStructure}`, fields, { dataStructure });
  const huts = await indexed(schemaOf(FIELDS));
  for (const [id, entity] of Object.entries(HUTS)) await huts.save(id, entity);
  for (const [query, ids] of QUERIES) await expectFound(query(huts.search()), ids);

  const largestFirst = await huts.search().sortDescending("beds").return.all({ pageSize: 2 });
  assert.deepEqual(largestFirst.map((it) => it[EntityId]), ["pass", "lake", "wood"]);
  assert.deepEqual(Object.fromEntries(Object.entries(largestFirst[0])), HUTS.pass);
  assert.equal(await huts.search().return.minId("built"), "lake");

  await huts.save("pass", { ...HUTS.pass, open: true, keeper: "Jon" });
  await huts.remove("lake");
  await expectFound(huts.search().where("open").true(), "pass wood");

  // The same schema keeps the index, and another replaces it.
  await huts.createIndex();
  assert.equal(await huts.search().return.count(), 2);
  const wider = schemaOf({ ...FIELDS, keeper: { type: "string" } });
  await expectFound((await indexed(wider)).search().where("keeper").equals("Jon"), "pass");

  // Dropping is no error the second time, and leaves the keys.
  await huts.dropIndex();
  await huts.dropIndex();
  await assert.rejects(huts.search().return.count(), /no such index/);
  await expectFound((await indexed(wider)).search(), "pass wood");
  await huts.dropIndex();
  await huts.remove("pass", "wood");
}

await check("HASH");
await check("JSON");
await client.quit();
