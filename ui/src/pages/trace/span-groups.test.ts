import { expect, test } from "vitest";

import type { CallGroup } from "../../api/schemas";
import { type SpanTuple, buildTrace } from "./test-traces";
import { findGroups } from "./span-groups";
import { visibleSpans } from "./visible-spans";

const NO_CALLS = new Map<string, CallGroup>();

const similarSpans = (count: number, parent: string, from = 0): SpanTuple[] =>
  Array.from({ length: count }, (_, index) => [
    `get#${parent}${from + index}`,
    parent,
    10 + from + index,
    12 + from + index,
  ]);

test("the last four of five similar siblings form a group", () => {
  const trace = buildTrace(["a", "", 0, 100], ...similarSpans(5, "a"), ["b", "a", 50, 60]);
  const groups = findGroups(trace, NO_CALLS);
  expect([...groups]).toEqual([[2, { count: 4, subtreeEnd: 6, start: 11, end: 16, total: 8 }]]);
  expect(visibleSpans(trace, new Set(), groups)).toEqual([0, 1, 2, 6]);
});

test("four similar siblings form no group, nor do separated ones", () => {
  const separated: SpanTuple[] = [...similarSpans(4, "a"), ["b", "a", 20, 21], ...similarSpans(4, "a", 30)];
  expect(findGroups(buildTrace(["a", "", 0, 100], ...separated), NO_CALLS).size).toBe(0);
});

test("errors are not grouped with successful spans", () => {
  const spans: SpanTuple[] = [...similarSpans(6, "a"), ["get#x!", "a", 20, 21], ...similarSpans(6, "a", 20)];
  const trace = buildTrace(["a", "", 0, 100], ...spans);
  const visible = visibleSpans(trace, new Set(), findGroups(trace, NO_CALLS)).map((index) => trace.spans[index]);
  expect(visible.filter((span) => span?.isError)).toHaveLength(1);
});

test("spans with one name are only grouped if they have the same step", () => {
  const trace = buildTrace(["a", "", 0, 100], ...similarSpans(11, "a"));
  const call = (step: string): CallGroup => ({ peer: "db", target: "db", statement: step, step, status_code: "", path: "", spans: [] });
  const calls = new Map(trace.spans.map(({ id }, index) => [id, call(index < 7 ? "SELECT stock" : `SELECT table${index}`)]));
  expect(visibleSpans(trace, new Set(), findGroups(trace, calls))).toEqual([0, 1, 2, 7, 8, 9, 10, 11]);
});

test("the longest span is never in a group, nor is a span above it", () => {
  const slow: SpanTuple[] = [["get#slow", "a", 17, 19], ["query", "get#slow", 17, 90]];
  const trace = buildTrace(["a", "", 0, 100], ...similarSpans(6, "a"), ...slow, ...similarSpans(6, "a", 10));
  const visible = visibleSpans(trace, new Set(), findGroups(trace, NO_CALLS)).map((index) => trace.spans[index]?.id);
  expect(visible).toEqual(["a", "get#a0", "get#a1", "get#slow", "query", "get#a10"]);
});
