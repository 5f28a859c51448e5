import { expect, test } from "vitest";

import { createRate } from "./time-series";

const START = 1_797_522_240;
const MINUTE_NS = 60e9;

/** The rates of three one-minute steps with 60 requests each, `elapsed` seconds after the first one started. */
function rates(elapsed: number): (number | null)[] {
  const rate = createRate(MINUTE_NS, (START + elapsed) * 1000);
  return [0, 60, 120].map((from) => rate(60, { t: `${START + from}000000000` }));
}

test("the rate of an incomplete step covers its elapsed part", () => {
  expect(rates(150)).toEqual([1, 1, 2]);
  expect(rates(180)).toEqual([1, 1, 1]);
});

test("a step that has just started or lies in the future has no rate", () => {
  expect(rates(125)).toEqual([1, 1, null]);
  expect(rates(65)).toEqual([1, null, null]);
});
