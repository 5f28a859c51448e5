import { expect, test } from "vitest";

import { type SpanTuple, buildTrace } from "./test-traces";
import { findGroups } from "./span-groups";
import { visibleSpans } from "./visible-spans";

const similarSpans = (count: number, parent: string, from = 0): SpanTuple[] =>
  Array.from({ length: count }, (_, index) => [
    `get#${parent}${from + index}`,
    parent,
    10 + from + index,
    12 + from + index,
  ]);

test("the last four of five similar siblings form a group", () => {
  const trace = buildTrace(["a", "", 0, 100], ...similarSpans(5, "a"), ["b", "a", 50, 60]);
  const groups = findGroups(trace);
  expect([...groups]).toEqual([[2, { count: 4, subtreeEnd: 6, start: 11, end: 16, total: 8 }]]);
  expect(visibleSpans(trace, new Set(), groups)).toEqual([0, 1, 2, 6]);
});

test("four similar siblings form no group, nor do separated ones", () => {
  const separated: SpanTuple[] = [...similarSpans(4, "a"), ["b", "a", 20, 21], ...similarSpans(4, "a", 30)];
  expect(findGroups(buildTrace(["a", "", 0, 100], ...separated)).size).toBe(0);
});

test("errors are not grouped with successful spans", () => {
  const spans: SpanTuple[] = [...similarSpans(6, "a"), ["get#x!", "a", 20, 21], ...similarSpans(6, "a", 20)];
  const trace = buildTrace(["a", "", 0, 100], ...spans);
  const visible = visibleSpans(trace, new Set(), findGroups(trace)).map((index) => trace.spans[index]);
  expect(visible.filter((span) => span?.isError)).toHaveLength(1);
});
