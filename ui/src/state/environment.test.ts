import type { Signal } from "@preact/signals";
import { expect, test, vi } from "vitest";

import { environment } from "./environment";
import { pathSegments } from "./location";

vi.mock("./location", async () => ({
  pathSegments: (await import("@preact/signals")).signal([]),
  parameter: (name: string) => (name === "environment" ? "staging" : ""),
}));

test.each([
  [["services"], "staging"],
  [["dashboards", "shop"], "staging"],
  [["traces"], "staging"],
  [["traces", "ab12"], ""],
  [["checks"], ""],
])("the page %j shows the environment %j", (segments, expected) => {
  (pathSegments as Signal<string[]>).value = segments;

  expect(environment.value).toBe(expected);
});
