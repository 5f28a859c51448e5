import { expect, test } from "vitest";

import { type Ranges, fitAxis, moveRange, startAtData } from "./ranges";

const AXIS = [0, 1000] as const;
const RANGES: Ranges = { baseline: [100, 600], window: [600, 900] };

test.each([
  ["window", "start", -50, [100, 550], [550, 900]],
  ["window", "start", -5000, [0, 10], [10, 900]],
  ["window", "start", 5000, [100, 600], [890, 900]],
  ["window", "whole", 5000, [100, 600], [700, 1000]],
  ["baseline", "end", -5000, [100, 110], [600, 900]],
  ["baseline", "whole", 5000, [490, 990], [990, 1000]],
] as const)("%s: %s moves by %d without overlap", (name, grip, seconds, baseline, window) => {
  expect(moveRange(RANGES, name, grip, seconds, AXIS)).toEqual({ baseline, window });
});

test("axis stays until a range reaches its end or the ranges become small", () => {
  expect(fitAxis(RANGES, AXIS, 5000)).toBe(AXIS);
  expect(fitAxis({ ...RANGES, window: [600, 1000] }, AXIS, 1050)).toEqual([0, 1050]);
  expect(fitAxis({ baseline: [500, 550], window: [550, 600] }, AXIS, 5000)).toEqual([380, 720]);
});

test("the timeline starts with the first data, and keeps a piece of an empty range", () => {
  const ranges = { baseline: [100, 3700], window: [3700, 3900] } as const;
  expect(startAtData(ranges, [0, 3900], 3500)).toEqual({ ranges: { ...ranges, baseline: [3500, 3700] }, axis: [3500, 3900] });
  expect(startAtData(ranges, [0, 3900], 3800).ranges.baseline).toEqual([3690, 3700]);
});
