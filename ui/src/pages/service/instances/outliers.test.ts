import { expect, test } from "vitest";

import type { AnalysisRow } from "../../../analyze/query";
import { errorRatio, markOutliers } from "./outliers";

const USUAL = [10, 12, 15, 20, 300];
const SLOW = USUAL.map((ms) => ms + 200);
const SLOW_TAIL = [10, 12, 15, 310, 320];

function row(n: number, errors = 0, milliseconds = USUAL) {
  return { n, values: [n, errors / n, ...milliseconds.map((ms) => ms * 1e6)] } as AnalysisRow;
}

test.each([
  ["one of two is slow", [row(50), row(50, 0, SLOW)], ["slower"]],
  ["half are slow", [row(50), row(50), row(50, 0, SLOW), row(50, 0, SLOW)], ["slower", "slower"]],
  ["one is fast", [row(50), row(50, 0, SLOW), row(50, 0, SLOW), row(50, 0, SLOW)], []],
  ["failures come first", [row(50), row(50, 0, SLOW), row(50, 20)], ["failing", "slower"]],
  ["all fail alike", [row(500, 200), row(500, 220)], []],
  ["two errors are chance", [row(500), row(20, 2)], []],
  ["a few slow requests are chance", [row(40), row(40, 0, SLOW_TAIL)], []],
  ["many slow requests are not", [row(4000), row(4000, 0, SLOW_TAIL)], ["slower"]],
  ["nothing to compare with", [row(3), row(500, 400, SLOW)], []],
])("%s", (_, groups, expected) => {
  const count = groups.reduce((sum, { n }) => sum + n, 0);
  const errors = groups.reduce((sum, group) => sum + group.n * errorRatio(group), 0);
  const marked = markOutliers({ groups, total: row(count, errors) });
  expect(marked.flatMap(({ mark }) => mark?.kind ?? [])).toEqual(expected);
});
