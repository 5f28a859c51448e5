import { expect, test } from "vitest";

import { levelLimits, levelOf } from "./edge-measures";

test("levels start at round numbers and cover all values", () => {
  expect(levelLimits([1, 30, 100_000])).toEqual([10, 100, 1000, 10_000]);
  expect(levelLimits([90, 100])).toEqual([6, 10, 30, 50]);
  expect(levelLimits([0])).toEqual([]);
});

test("the level of a value depends on the limits that it reaches", () => {
  expect([0, 9, 10, 5000, 1e9].map((value) => levelOf(value, [10, 100, 1000, 10_000]))).toEqual([0, 0, 1, 3, 4]);
});
