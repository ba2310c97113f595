import { afterAll, expect, test } from "vitest";
import { server } from "./setup.mjs";
import * as shop from "./shop.mjs";

afterAll(() => shop.redis.disconnect());

test("a code expires", async () => {
  const code = await shop.issueCode("user-1");
  expect(await shop.isValid("user-1", code)).toBe(true);
  await server.advance(61);
  expect(await shop.isValid("user-1", code)).toBe(false);
});

test("each order gets one invoice", async () => {
  const orders = Array.from({ length: 20 }, (_, number) => `order-${number}`);
  for (const order of orders) await shop.placeOrder(order);
  expect(await shop.openInvoices()).toEqual(orders);
});

test("a new shop has no invoices", async () => {
  expect(await shop.openInvoices()).toEqual([]);
});
