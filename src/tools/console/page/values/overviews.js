// Roaring bitmaps and path hashes have no INFO command, so their views show a count and the first elements.

import { list } from "../api.js";
import { h, table } from "../dom.js";
import { cell, infoTable } from "../reply.js";

/** @import {Key} from "./key.js" */

const SHOWN_MAX = 100;

/** @param {string} what @param {string} command */
const note = (what, command) => h("p", "note", `These are the first ${what}, at most ${SHOWN_MAX}. ${command} in the prompt shows more.`);

/** @param {Key} key */
export async function showBitmap(key) {
  const count = await key.read("BITCOUNT");
  const offsets = list(await key.read("BITRANGEINTARRAY", "0", "-1", "BIT", "LIMIT", String(SHOWN_MAX)));
  return [infoTable(["Set bits", count]), table(["Offset"], offsets.map((offset) => [cell(offset)])), note("set bits", "BITRANGEINTARRAY")];
}

/** @param {Key} key */
export async function showPathHash(key) {
  const count = await key.read("PHPATHCOUNT");
  const paths = list(list(await key.read("PHPATHSCAN", "0", "COUNT", String(SHOWN_MAX)))[1]);
  return [infoTable(["Paths", count]), table(["Path"], paths.map((path) => [cell(path)])), note("paths", "PHPATHSCAN")];
}
