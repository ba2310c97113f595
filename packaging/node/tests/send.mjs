import net from "node:net";

/** @import { Address } from "seawall-sim" */

/**
 * Sends a request on a new connection. Returns the reply as it is on the wire, or nothing if none comes.
 * @param {Address} address
 * @param {string} request
 * @returns {Promise<string | undefined>}
 */
export function send({ host, port }, request, timeout = 60_000) {
  const socket = net.connect({ host, port, timeout });
  const words = request.split(" ");
  socket.write(`*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`);
  return new Promise((resolve) => {
    socket.on("data", (reply) => resolve(String(reply).trim()));
    for (const event of ["timeout", "error", "close"]) socket.on(event, () => resolve(undefined));
  }).finally(() => socket.destroy());
}
