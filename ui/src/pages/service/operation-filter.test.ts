import { expect, test } from "vitest";

import { operationFilter } from "./operation-filter";

const request = (operation: string, spanName: string) => ({
  operation,
  kind: "server" as const,
  span_names: [spanName],
});

test("a request with the name of its spans is found by that name and its kind", () => {
  const cart = request("GET /cart", "GET /cart");

  expect(operationFilter("web", cart, [cart])).toBe('service = "web" and operation = "GET /cart" and kind = server');
});

test("the link of a request leaves out outgoing calls with the name of its spans", () => {
  const cart = request("GET /cart", "GET");

  expect(operationFilter("web", cart, [cart])).toBe(
    'service = "web" and (operation = "GET /cart" or operation = "GET" and kind = server)',
  );
});

test("requests whose spans have the same name are told apart by their route", () => {
  const cart = request("GET /cart", "GET");

  expect(operationFilter("web", cart, [cart, request("GET /search", "GET")])).toContain(
    'operation = "GET" and kind = server and http.route = "/cart"',
  );
});
