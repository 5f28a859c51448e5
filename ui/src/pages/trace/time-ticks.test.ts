import { expect, test } from "vitest";

import { timeTicks } from "./time-ticks";

const labels = (start: number, end: number) => timeTicks({ start, end }).ticks.map(({ label }) => label);

test("labels are round", () => {
  expect(labels(0, 798e6)).toEqual(["0", "200 ms", "400 ms", "600 ms"]);
  expect(labels(0, 283e9)).toEqual(["0", "1 min", "2 min", "3 min", "4 min"]);
  expect(labels(0, 1)).toEqual(["0"]);
});

test("labels of a short window late in a trace differ", () => {
  expect(labels(10.0005e9, 10.0045e9)).toEqual(["10.001 s", "10.002 s", "10.003 s", "10.004 s"]);
});
