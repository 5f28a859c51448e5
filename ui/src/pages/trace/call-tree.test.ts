import { expect, test } from "vitest";

import { buildTrace } from "./test-traces";
import { buildCallTree, layoutFrames } from "./call-tree";

const trace = buildTrace(
  ["a", "", 0, 100],
  ["b#1", "a", 10, 30],
  ["b#2", "a", 30, 50],
  ["c", "b#2", 35, 45],
  ["d", "a", 60, 65],
);
const describeFrames = (selected = buildCallTree(trace)) =>
  layoutFrames(selected).map(
    ({ call, left, width, line }) => `${line} ${call.name} ×${call.count} ${left.toFixed(2)}+${width.toFixed(2)}`,
  );

test("equal calls are merged and sorted by their time", () => {
  expect(describeFrames().sort()).toEqual([
    "0 All ×0 0.00+1.00",
    "1 a ×1 0.00+1.00",
    "2 b ×2 0.00+0.40",
    "2 d ×1 0.40+0.05",
    "3 c ×1 0.00+0.10",
  ]);
});

test("a selected call and its ancestors have the full width", () => {
  const a = buildCallTree(trace).children.get("0 a");
  expect(describeFrames(a?.children.get("0 b"))).toEqual([
    "0 All ×0 0.00+1.00",
    "1 a ×1 0.00+1.00",
    "2 b ×2 0.00+1.00",
    "3 c ×1 0.00+0.25",
  ]);
});

test("spans without a parent are next to each other", () => {
  expect(
    describeFrames(buildCallTree(buildTrace(["a", "", 0, 60], ["b", "gone", 20, 60])))
      .slice(1)
      .sort(),
  ).toEqual(["1 a ×1 0.00+0.60", "1 b ×1 0.60+0.40"]);
});
