// Keys and values are bytes, which need not be text. The pages keep them as strings with one character for each byte.

/** @typedef {string} Bytes */
/** @typedef {{text: string, isEscape: boolean}} Piece */

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
const encoder = new TextEncoder();
const ARGUMENTS_MAX = 8192;
/** A run of valid UTF-8, or else one byte. The bound keeps the matcher's stack small. */
const RUN =
  /((?:[^\x80-\xff]|[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}){1,4096})|./gs;
/** Characters that cannot be seen, or that reorder text. The two joiners belong to emoji and to Persian words. */
const INVISIBLE = /((?!\u200c|\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}])/u;
/** @type {Record<string, string>} */
const SHORT_ESCAPES = { "\n": "\\n", "\r": "\\r", "\t": "\\t", "\\": "\\\\" };

/** @param {string} text @returns {Bytes} */
export function utf8(text) {
  const array = encoder.encode(text);
  const parts = [];
  for (let at = 0; at < array.length; at += ARGUMENTS_MAX) parts.push(String.fromCharCode(...array.subarray(at, at + ARGUMENTS_MAX)));
  return parts.join("");
}

/** @param {Bytes} bytes */
export function toArray(bytes) {
  const array = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length; at++) array[at] = bytes.charCodeAt(at);
  return array;
}

/** Replaces invalid UTF-8, so the result must not be written back. @param {Bytes} bytes */
export function decoded(bytes) {
  return decoder.decode(toArray(bytes));
}

/** @param {Bytes} byte */
function hex(byte) {
  return byte.charCodeAt(0).toString(16).padStart(2, "0");
}

/** @param {Bytes} bytes @returns {Piece} */
function escapeOf(bytes) {
  return { text: SHORT_ESCAPES[bytes] ?? Array.from(bytes, (byte) => `\\x${hex(byte)}`).join(""), isEscape: true };
}

/** @param {Bytes} bytes @param {boolean} keepsLines Whether line feeds and tabs count as text. @returns {Piece[]} */
export function pieces(bytes, keepsLines) {
  /** @param {string} text @param {number} at */
  const piece = (text, at) => (at % 2 === 0 || (keepsLines && "\n\t".includes(text)) ? { text, isEscape: false } : escapeOf(text < "\x80" ? text : utf8(text)));
  const all = [...bytes.matchAll(RUN)].flatMap(([byte, run]) => (run ? decoded(run).split(INVISIBLE).map(piece) : escapeOf(byte)));
  return merged(all.filter((it) => it.text));
}

/** Each piece becomes an element, so a run of escapes is one. @param {Piece[]} all */
function merged(all) {
  /** @type {Piece[]} */
  const runs = [];
  for (const it of all) {
    const last = runs.at(-1);
    if (last?.isEscape === it.isEscape) last.text += it.text;
    else runs.push(it);
  }
  return runs;
}

/** For labels and options, where escapes cannot have a colour. @param {Bytes} bytes */
export function label(bytes) {
  return pieces(bytes.slice(0, 200), false).map((it) => it.text).join("");
}

/** Whether a text field would change these bytes, or hide some. @param {Bytes} bytes */
export function needsEscapes(bytes) {
  return pieces(bytes, true).some((it) => it.isEscape);
}

/** The inverse of `fromEscaped`. @param {Bytes} bytes */
export function toEscaped(bytes) {
  return pieces(bytes, true).map((it) => (it.isEscape ? it.text : it.text.replaceAll("\\", "\\\\"))).join("");
}

/** @param {string} text @returns {Bytes} */
export function fromEscaped(text) {
  return utf8(text).replace(/\\(?:x([0-9a-fA-F]{2})|.?)/gs, (whole, digits) => {
    const byte = digits ? String.fromCharCode(Number.parseInt(digits, 16)) : Object.keys(SHORT_ESCAPES).find((it) => SHORT_ESCAPES[it] === whole);
    if (byte === undefined) throw new Error("The escapes are \\xHH, \\n, \\r, \\t and \\\\.");
    return byte;
  });
}

/** @param {Bytes} bytes @param {number} offset That of the first byte. */
export function hexDump(bytes, offset = 0) {
  /** @param {Bytes} row @param {number} at */
  const line = (row, at) =>
    `${(offset + at * 16).toString(16).padStart(6, "0")}  ${Array.from(row, hex).join(" ").padEnd(47)}  ${row.replace(/[^ -~]/g, ".")}`;
  return (bytes.match(/.{1,16}/gs) ?? []).map(line).join("\n");
}

/** A pattern that matches only these bytes. @param {Bytes} bytes */
export function literalPattern(bytes) {
  return bytes.replace(/[*?[\]\\]/g, "\\$&");
}

/** `\n`, `\r` and `\t` count only beside a `\xHH`, since names such as `App\test` are common. @param {string} text @param {(byte: Bytes) => Bytes} written */
function withEscapedBytes(text, written = (byte) => byte) {
  return /\\x[0-9a-fA-F]{2}/.test(text) ? utf8(text).replace(/\\(?:x[0-9a-fA-F]{2}|[nrt])/g, (it) => written(fromEscaped(it))) : utf8(text);
}

/** The name that a filter spells out, or null if it is a pattern or empty. @param {string} text @returns {Bytes | null} */
export const exactName = (text) => (text === "" || /[*?]/.test(text) ? null : withEscapedBytes(text));

/** Text with `*` or `?` is a pattern. Other text may stand anywhere in a name. @param {string} text @returns {Bytes} */
export function patternOf(text) {
  const name = exactName(text);
  return name === null ? withEscapedBytes(text, literalPattern) || "*" : `*${literalPattern(name)}*`;
}
