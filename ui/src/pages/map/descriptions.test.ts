import { expect, test } from "vitest";

import type { MapNode } from "../../api/types";
import { nodeSummary } from "./descriptions";
import { truncateMiddle } from "./node-label";

test("long names are shortened in the middle", () => {
  expect(truncateMiddle("cart")).toBe("cart");
  expect(truncateMiddle("payment-service-of-the-shop-v2", 11)).toBe("payme…op-v2");
});

test("the summary of other nodes than services contains their type", () => {
  const node = { name: "x", requests: 200, errors: 0 } as MapNode;
  expect(nodeSummary({ ...node, type: "service" })).toBe("200 requests");
  expect(nodeSummary({ ...node, type: "service", errors: 3 })).toBe("1.50 % of 200 failed");
  expect(nodeSummary({ ...node, type: "database" })).toBe("database · 200 calls");
  expect(nodeSummary({ ...node, type: "external", errors: 3 })).toBe("external · 1.50 % failed");
});
