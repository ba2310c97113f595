// The table of data types, by the names that TYPE gives them.

import { label } from "../bytes.js";
import { badge, h } from "../dom.js";
import { infoTable } from "../reply.js";
import { HASH, LIST, SET, SORTED_SET } from "./collections.js";
import { showElements } from "./elements.js";
import { showJson } from "./json.js";
import { showBitmap, showPathHash } from "./overviews.js";
import { SAMPLES, showSeries } from "./series.js";
import { ENTRIES, showStream } from "./stream.js";
import { showString } from "./string.js";

/** @import {Child} from "../dom.js" */
/** @import {Form} from "./elements.js" */
/** @import {Key} from "./key.js" */
/** @typedef {{title: string, hue: number, show: (key: Key) => Child | Promise<Child>, create?: (key: Key) => Form}} Type */

/** @param {string} name @param {string} command @param {string[]} before @returns {Type["create"]} */
const createBy = (name, command, ...before) => (key) => ({
  fields: [{ name, isLong: true }],
  save: ([value]) => key.change([], key.command(command, ...before, value)),
});

/** @param {string} title @param {string} command @returns {Type} */
const withInfo = (title, command) => ({
  title,
  hue: 105,
  show: async (key) => [infoTable(await key.read(command)), h("p", "note", `This is the reply of ${command}. The prompt runs the other commands of this type.`)],
});

/** @type {Map<string, Type>} */
export const TYPES = new Map([
  ["string", { title: "string", hue: 240, show: showString, create: createBy("Value", "SET") }],
  ["hash", { title: "hash", hue: 295, show: showElements(HASH), create: HASH.add }],
  ["list", { title: "list", hue: 150, show: showElements(LIST), create: LIST.add }],
  ["set", { title: "set", hue: 45, show: showElements(SET), create: SET.add }],
  ["zset", { title: "sorted set", hue: 350, show: showElements(SORTED_SET), create: SORTED_SET.add }],
  ["stream", { title: "stream", hue: 195, show: showStream, create: ENTRIES.add }],
  ["ReJSON-RL", { title: "JSON", hue: 75, show: showJson, create: createBy("JSON", "JSON.SET", "$") }],
  ["TSDB-TYPE", { title: "time series", hue: 268, show: showSeries, create: SAMPLES.add }],
  ["vectorset", withInfo("vector set", "VINFO")],
  ["array", withInfo("array", "ARINFO")],
  ["bitmap", { title: "bitmap", hue: 105, show: showBitmap }],
  ["pathhash", { title: "path hash", hue: 105, show: showPathHash }],
  ["MBbloom--", withInfo("Bloom", "BF.INFO")],
  ["MBbloomCF", withInfo("cuckoo", "CF.INFO")],
  ["CMSk-TYPE", withInfo("count-min", "CMS.INFO")],
  ["TopK-TYPE", withInfo("top-k", "TOPK.INFO")],
  ["TDIS-TYPE", withInfo("t-digest", "TDIGEST.INFO")],
]);

/** @param {string} name */
export function typeBadge(name) {
  const element = badge(TYPES.get(name)?.title ?? label(name), "type");
  element.style.setProperty("--hue", String(TYPES.get(name)?.hue ?? 20));
  return element;
}
