import { expect, test } from "vitest";

import { buildTrace } from "./test-traces";
import { type Trace, endsLate, isOrphan, startsEarly } from "./trace";

const treeOutline = ({ spans }: Trace) => spans.map((span) => `${"·".repeat(span.depth)}${span.id}`);

test("spans follow their parents, sorted by start", () => {
  const trace = buildTrace(["c", "a", 50, 60], ["d", "b", 20, 30], ["b", "a", 10, 40], ["a", "", 0, 100]);
  expect(treeOutline(trace)).toEqual(["a", "·b", "··d", "·c"]);
  expect(trace.spans.map((span) => span.parentIndex)).toEqual([-1, 0, 1, 0]);
  expect(trace.spans.map((span) => span.subtreeEnd)).toEqual([4, 3, 3, 4]);
});

test("a trace has a start, a duration, errors and services", () => {
  const trace = buildTrace(["a", "", 5, 100, "web"], ["b!", "a", 10, 140, "cart"], ["c", "a", 20, 30, "web"]);
  expect(trace).toMatchObject({
    start: 1_797_522_240_000_000_005n,
    duration: 135,
    errors: 1,
    services: ["web", "cart"],
    root: 0,
  });
});

test("a span with a missing parent is an orphan at the top level", () => {
  const trace = buildTrace(["b", "gone", 0, 10], ["a", "", 5, 100], ["c", "b", 2, 4]);
  expect(treeOutline(trace)).toEqual(["b", "·c", "a"]);
  expect(trace.spans.map(isOrphan)).toEqual([true, false, false]);
  expect(trace.root).toBe(2);
});

test("spans with circular parents are shown", () => {
  expect(treeOutline(buildTrace(["a", "b", 0, 10], ["b", "a", 1, 9], ["c", "c", 2, 3]))).toEqual(["c", "a", "·b"]);
});

test("a child can start before and end after its parent", () => {
  const trace = buildTrace(["a", "", 10, 100], ["b", "a", 4, 103], ["c", "a", 10, 100]);
  expect(trace.spans.map((span) => [startsEarly(trace, span), endsLate(trace, span)])).toEqual([
    [0, 0],
    [6, 3],
    [0, 0],
  ]);
});

test("a span with a clock in 1970 is moved to the start of its parent", () => {
  const epoch = -1_797_522_240_000_000_000;
  const trace = buildTrace(["a", "", 0, 100], ["b", "a", 20, 80], ["device", "b", epoch, epoch + 512]);
  expect(trace.duration).toBe(532);
  expect(trace.spans[2]).toMatchObject({ id: "device", start: 20, end: 532, clockError: -epoch + 20 });
  expect(trace.spans[1]).toMatchObject({ clockError: 0 });
});

test("a response without spans is an empty trace", () => {
  expect(buildTrace()).toMatchObject({ spans: [], duration: 0, root: 0 });
});

test("a trace can be five thousand levels deep", () => {
  const chain = Array.from(
    { length: 5_000 },
    (_, index) => [`s${index}`, index ? `s${index - 1}` : "", index, 100_000] as const,
  );
  expect(buildTrace(...chain).spans.at(-1)).toMatchObject({ depth: 4_999, subtreeEnd: 5_000 });
});
