// A string.

import { Cut, EDITED_BYTES_MAX, LOADED_BYTES_MAX, ok, read, session } from "../api.js";
import { toArray } from "../bytes.js";
import { ask } from "../dialog.js";
import { bar, button, h, icon, saveFile } from "../dom.js";
import { SHOWN_BYTES_MAX } from "../reply.js";
import { startView, wholeView } from "../string-view.js";
import { counted, size } from "../units.js";

/** @import {Bytes} from "../bytes.js" */
/** @import {Key} from "./key.js" */

/** @param {Key} key @param {number} first @param {number} last */
const readRange = async (key, first, last) => String(await read(key.command("GETRANGE", first, last), { db: key.db, whole: true }));

/** @param {Key} key */
export async function showString(key) {
  // One byte more than is shown: the reply itself then tells whether it is whole, to the page and to an edit.
  const [start, reply] = (await key.readAll(key.command("GETRANGE", 0, SHOWN_BYTES_MAX), key.command("STRLEN"))).map(ok);
  const [first, length] = [start instanceof Cut ? start.start : String(start), Number(reply)];
  key.shown = [[key.command("GETRANGE", 0, SHOWN_BYTES_MAX - 1), first], [key.command("STRLEN"), reply]];
  if (!(start instanceof Cut)) return wholeString(key, first);
  const whole = key.view.isLoaded && length <= LOADED_BYTES_MAX && (await readRange(key, 0, LOADED_BYTES_MAX));
  return whole && whole.length <= LOADED_BYTES_MAX ? wholeString(key, whole) : startOfString(key, new Cut(first, length));
}

/** @param {Key} key @param {Bytes} value */
async function wholeString(key, value) {
  const save = (/** @type {string[]} */ [typed]) => key.change([[key.command("GETRANGE", 0, value.length), value]], key.command("SET", typed, "KEEPTTL"));
  const edit = () => ask({ title: "Edit the value", fields: [{ name: "Value", value, isLong: true }] }, save);
  const isEditable = value.length <= EDITED_BYTES_MAX;
  const notes = [
    counted(value.length, "byte"),
    value.startsWith("HYLL") && "It is a HyperLogLog: PFCOUNT at the prompt gives its count.",
    session.writes && !isEditable && `The console edits at most ${size(EDITED_BYTES_MAX)}.`,
  ];
  const download = button("Download", () => saveFile(key.name, [toArray(value)]));
  return [bar(h("span", "note grow", notes.filter(Boolean).join(". ")), download, session.writes && isEditable && button([icon("edit"), "Edit"], edit)), await wholeView(value, key.view)];
}

/** @param {Key} key @param {Cut} value */
function startOfString(key, value) {
  if (value.length <= LOADED_BYTES_MAX) value.load = () => readRange(key, 0, value.length);
  const loadAll = () => Object.assign(key.view, { isLoaded: true, tab: undefined }) && key.onChange();
  return [bar(h("span", "note grow", counted(value.length, "byte")), button("Download", () => downloadInPieces(key, value.length))), startView(value, key.view, loadAll)];
}

/** Of a change between two pieces, only one of the length shows. @param {Key} key @param {number} length */
async function downloadInPieces(key, length) {
  const pieces = [];
  for (let at = 0; at < length; at += LOADED_BYTES_MAX) pieces.push(toArray(await readRange(key, at, at + LOADED_BYTES_MAX - 1)));
  const lengths = [pieces.reduce((total, it) => total + it.length, 0), Number(await key.read("STRLEN"))];
  if (lengths.some((it) => it !== length)) throw new Error("The value has changed since it was shown. Reload it.");
  saveFile(key.name, pieces);
}
