// The application under test: login codes that expire, and a queue of invoices.
import { randomUUID } from "node:crypto";
import { Redis } from "ioredis";

const CODE_TTL_S = 60;

export const redis = new Redis(String(process.env.REDIS_URL));

/** @param {string} user */
export async function issueCode(user) {
  const code = randomUUID();
  await redis.set(`code:${user}`, code, "EX", CODE_TTL_S);
  return code;
}

/**
 * @param {string} user
 * @param {string} code
 */
export async function isValid(user, code) {
  return (await redis.get(`code:${user}`)) === code;
}

/** @param {string} order */
export async function placeOrder(order) {
  await redis.rpush("invoices", order);
}

export function openInvoices() {
  return redis.lrange("invoices", 0, -1);
}
