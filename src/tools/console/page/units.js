// Numbers, sizes and times as people read them.

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
/** @type {[number, string][]} */
const SIZES = [[2 ** 40, "TB"], [2 ** 30, "GB"], [2 ** 20, "MB"], [2 ** 10, "KB"], [1, "B"]];
/** @type {[number, string][]} */
const DURATIONS = [[86400000, "d"], [3600000, "h"], [60000, "min"], [1000, "s"], [1, "ms"], [0.001, "µs"]];

/** @param {number} number @param {[number, string][]} units */
function scaled(number, units) {
  const [factor, unit] = units.find((it) => (number || 1) >= it[0]) ?? units[units.length - 1];
  return `${(number / factor >= 10 ? whole : short).format(Math.round((10 * number) / factor) / 10)}\u00a0${unit}`;
}

/** @param {unknown} number */
export const count = (number) => whole.format(Number(number));
/** @param {unknown} number @param {string} one @param {string} many */
export const counted = (number, one, many = `${one}s`) => `${count(number)} ${Number(number) === 1 ? one : many}`;
/** @param {unknown} bytes */
export const size = (bytes) => scaled(Number(bytes), SIZES);
/** @param {unknown} milliseconds */
export const duration = (milliseconds) => scaled(Number(milliseconds), DURATIONS);

/** In the browser's time zone. A number far from our century is probably no time, and stays a number. @param {unknown} unixMs */
export function time(unixMs) {
  const number = Number(unixMs);
  return number > 1e11 && number < 1e13 ? new Date(number).toLocaleString("sv") : String(unixMs);
}

/** @template T @param {T[]} items @param {(item: T) => unknown} amount */
export const sum = (items, amount) => items.reduce((total, item) => total + (Number(amount(item)) || 0), 0);
