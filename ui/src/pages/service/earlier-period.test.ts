import { expect, test } from "vitest";

import type { LatencyOverTime } from "../../api/types";
import { alignEarlierPoints } from "./earlier-period";

const START = 1_797_522_000;

/** A response with a step length and values in ns, starting `from` seconds after START. */
function latency(step: number, from: number, values: readonly (number | null)[]): LatencyOverTime {
  const points = values.map((p95, index) => ({
    t: `${START + from + index * step}000000000`,
    requests: 1,
    errors: 0,
    n: 1,
    p95,
  }));
  return { series: [{ group: {}, n: points.length, points }], step_ns: step * 1e9 } as unknown as LatencyOverTime;
}

const alignP95 = (...parameters: Parameters<typeof alignEarlierPoints>) =>
  alignEarlierPoints(...parameters).map((point) => point?.p95 ?? null);

const current = latency(60, 600, [1, 1, 1, 1, 1, 1]);

test("each point gets the p95 from the same position in the previous period", () => {
  expect(alignP95(current, latency(60, 240, [10, 11, null, 13, 14, 15]), 360)).toEqual([
    10,
    11,
    null,
    13,
    14,
    15,
  ]);
});

test("a longer step of the previous period applies to several points", () => {
  expect(alignP95(current, latency(180, 180, [20, 21, 22]), 360)).toEqual([20, 20, 21, 21, 21, 22]);
});

test("points without data in the previous period are null", () => {
  expect(alignP95(current, latency(60, 360, [12, 13]), 360)).toEqual([null, null, 12, 13, null, null]);
  expect(alignP95(current, latency(60, 360, []), 360)).toEqual(current.series[0]?.points.map(() => null));
});
