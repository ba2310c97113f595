// A string.

import { Cut, ok, session } from "../api.js";
import { ask } from "../dialog.js";
import { bar, button, h, icon } from "../dom.js";
import { SHOWN_BYTES_MAX, stringView } from "../reply.js";
import { counted } from "../units.js";

/** @import {Key} from "./key.js" */

/** @param {Key} key */
export async function showString(key) {
  // One byte more than is shown: the reply itself then tells whether it is whole, to the page and to an edit.
  const range = key.command("GETRANGE", 0, SHOWN_BYTES_MAX);
  const [start, length] = (await key.readAll(range, key.command("STRLEN"))).map(ok);
  const value = start instanceof Cut ? start.start : String(start);
  key.shown = [[key.command("GETRANGE", 0, SHOWN_BYTES_MAX - 1), value], [key.command("STRLEN"), length]];
  if (start instanceof Cut) return stringView(new Cut(value, Number(length)), key.view);
  const save = (/** @type {string[]} */ [typed]) => key.change([[range, value]], key.command("SET", typed, "KEEPTTL"));
  const edit = () => ask({ title: "Edit the value", fields: [{ name: "Value", value, isLong: true }] }, save);
  const note = counted(value.length, "byte") + (value.startsWith("HYLL") ? ". It is a HyperLogLog: PFCOUNT at the prompt gives its count." : "");
  return [stringView(value, key.view), bar(h("span", "note grow", note), session.writes && button([icon("edit"), "Edit"], edit))];
}
