import { expect, test } from "vitest";

import { buildTrace } from "./test-traces";
import { computeSelfTimes, statistics } from "./statistics";

test("self time excludes the time of children, also of parallel ones", () => {
  const trace = buildTrace(
    ["a", "", 0, 100],
    ["b", "a", 10, 40],
    ["c", "a", 30, 50],
    ["d", "a", 35, 45],
    ["e", "a", 90, 130],
  );
  expect([...computeSelfTimes(trace)]).toEqual([50, 30, 20, 10, 40]);
});

test("spans are grouped by service and operation and sorted by self time", () => {
  const trace = buildTrace(
    ["GET", "", 0, 100, "web"],
    ["load!", "GET", 10, 70, "cart"],
    ["GET#2", "load", 20, 25, "web"],
  );
  expect(statistics(trace)).toEqual([
    { service: 1, name: "load", count: 1, errors: 1, total: 60, selfTime: 55, longest: 60 },
    { service: 0, name: "GET", count: 2, errors: 0, total: 105, selfTime: 45, longest: 100 },
  ]);
});
