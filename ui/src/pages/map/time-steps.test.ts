import { expect, test } from "vitest";

import { STEPS, instantToStep, stepSeconds, stepToInstant } from "./time-steps";

const END = 1_797_522_240_000_000_000n;

test("an instant converts back to its step", () => {
  for (const range of [300, 3600, 86_400]) {
    for (const step of [1, 30, STEPS - 1])
      expect(instantToStep(stepToInstant(step, END, range), END, range)).toBe(step);
  }
});

test("an instant before the range belongs to the first step", () => {
  expect(instantToStep(END - 7200n * 1_000_000_000n, END, 3600)).toBe(1);
});

test("steps have whole minutes", () => {
  expect([300, 3600, 86_400].map(stepSeconds)).toEqual([60, 60, 1440]);
});
