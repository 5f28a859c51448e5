import { expect, test } from "vitest";

import type { OutgoingCall } from "../../api/schemas";
import { findTargets } from "./call-targets";

const CALLS: OutgoingCall[] = [
  { operation: "GET /orders/17", kind: "client", targets: ["orders"] },
  { operation: "GET /orders/18", kind: "client", targets: ["archive", "orders"] },
  { operation: "GET /orders/18/items", kind: "client", targets: ["catalog"] },
  { operation: "GET /orders/19", kind: "producer", targets: ["mail"] },
];

test.each([
  ["GET /orders/17", ["orders"]],
  ["GET /orders/(id)", ["orders", "archive"]],
  ["GET /orders/19", []],
])("the call %s has the targets of its spans", (operation, expected) => {
  expect(findTargets({ operation, kind: "client" }, CALLS)).toEqual(expected);
});
