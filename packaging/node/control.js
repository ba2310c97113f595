// A client for the control port, whose replies are simple strings, errors, or arrays of simple strings.
const net = require("node:net");
const { SeawallError } = require("./errors.js");

// HEAL may wait for 120 s, and so may the verdict.
const TIMEOUT_MS = 300_000;

/** @param {string} address */
function splitAddress(address) {
  const colon = address.lastIndexOf(":");
  return { host: address.slice(0, colon).replace(/^\[|\]$/g, ""), port: Number(address.slice(colon + 1)) };
}

function splitAddresses(list = "") {
  return list.split(",").filter(Boolean).map(splitAddress);
}

/** @param {string[]} words */
function encode(words) {
  return `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join("")}`;
}

/**
 * Each call has its own connection, so that none keeps the process alive.
 * @param {string} address
 * @param {string[]} words
 */
async function call(address, ...words) {
  const lines = await exchange(address, words).catch((error) => {
    throw new SeawallError(`the control port ${address} does not answer ${words[0]}: ${error.message}`);
  });
  if (lines[0].startsWith("-")) throw new SeawallError(lines[0].slice(1));
  return lines.filter((line) => !line.startsWith("*")).map((line) => line.slice(1));
}

/**
 * Returns the lines of the reply, each with its type byte.
 * @param {string} address
 * @param {string[]} words
 */
async function exchange(address, words) {
  const socket = net.connect(splitAddress(address)).setEncoding("utf8");
  socket.setTimeout(TIMEOUT_MS, () => socket.destroy(new Error("timed out")));
  socket.write(encode(words));
  let received = "";
  for await (const chunk of socket) {
    received += chunk;
    const lines = received.split("\r\n").slice(0, -1);
    if (lines.length > Number(/^\*(\d+)/.exec(received)?.[1] ?? 0)) return lines;
  }
  throw new Error("the connection was closed");
}

module.exports = { TIMEOUT_MS, call, encode, splitAddress, splitAddresses };
