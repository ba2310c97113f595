// Dialogs that ask for bytes, or show them.

import { Problem } from "./api.js";
import { decoded, fromEscaped, needsEscapes, toEscaped, utf8 } from "./bytes.js";
import { bar, button, fill, form, h, problem } from "./dom.js";

/** @import {Bytes} from "./bytes.js" */
/** @import {Child} from "./dom.js" */
/** @typedef {{name: string, value?: Bytes, isLong?: boolean, hint?: string}} Field */
/** @typedef {{title: string, text?: Child, fields?: Field[], verb?: string, isDangerous?: boolean}} Question */

/** @param {string} title @param {(close: () => void) => Child} content @returns {Promise<void>} Resolves when it has closed. */
export function showDialog(title, content) {
  const dialog = h("dialog", { "aria-label": title });
  document.body.append(fill(dialog, h("div", "stack", h("h2", {}, title), content(() => dialog.close()))));
  dialog.showModal();
  return new Promise((resolve) => dialog.addEventListener("close", () => resolve(dialog.remove())));
}

/** The dialog stays open if the action fails, so that nothing typed is lost. @param {Question} question @param {(values: Bytes[]) => unknown} action */
export function ask({ title, text, fields = [], verb = "Save", isDangerous }, action) {
  const [editor, outcome] = [new Editor(fields), h("div")];
  const submit = h("button", isDangerous ? "primary bad" : "primary", verb);
  const onError = (/** @type {unknown} */ error) => {
    fill(outcome, problem(error));
    submit.disabled = error instanceof Problem && error.kind === "unknown-outcome";
  };
  const run = (/** @type {() => void} */ close) => {
    if (submit.disabled) return;
    submit.disabled = true;
    Promise.resolve().then(() => action(editor.values())).then(close, onError);
  };
  const buttons = (/** @type {() => void} */ close) => bar(h("span", "grow", fields.length > 0 && !isDangerous && editor.choice), button("Cancel", close), submit);
  return showDialog(title, (close) => form("stack", () => run(close), text && h("p", {}, text), editor.labels, outcome, buttons(close)));
}

/** Text fields for bytes. If one of them is not plain text, all are written with escapes. */
class Editor {
  /** @param {Field[]} fields */
  constructor(fields) {
    this.areas = fields.map(textArea);
    this.labels = fields.map((it, at) => h("label", "field", it.name, this.areas[at]));
    this.escapes = h("input", { type: "checkbox" });
    this.choice = h("label", "note", this.escapes, " Escapes such as \\x00");
    this.usesEscapes = false;
    this.escapes.onchange = () => this.convert();
    this.write(fields.map((it) => it.value ?? ""));
  }

  values() {
    return this.areas.map((it) => (this.usesEscapes ? fromEscaped(it.value) : utf8(it.value)));
  }

  /** @param {Bytes[]} values */
  write(values) {
    this.escapes.checked ||= values.some(needsEscapes);
    this.usesEscapes = this.escapes.checked;
    for (const [at, value] of values.entries()) this.areas[at].value = this.usesEscapes ? toEscaped(value) : decoded(value);
  }

  /** Text with a wrong escape has no bytes yet, and stays as it is typed. */
  convert() {
    try {
      this.write(this.values());
    } catch {
      this.usesEscapes = this.escapes.checked;
    }
  }
}

/** An `input` would drop line breaks. Enter submits a short field, and Ctrl-Enter any. @param {Field} field */
function textArea({ isLong = false, hint = "" }) {
  const area = h("textarea", { class: isLong && "long", rows: isLong ? 8 : 1, placeholder: hint, spellcheck: "false", autocapitalize: "off" });
  area.onkeydown = (event) => {
    if (event.key !== "Enter" || event.isComposing || event.shiftKey || (isLong && !event.ctrlKey && !event.metaKey)) return;
    event.preventDefault();
    area.form?.requestSubmit();
  };
  return area;
}
