/** Groups many sibling spans with the same step, as loops create them, so that the waterfall can show them as one row. */
import type { Calls } from "./analysis-query";
import type { Span, Trace } from "./trace";

/** All but the first of at least five similar siblings in a row. */
export interface SpanGroup {
  count: number;
  /** The index after the last span of the group and its descendants. */
  subtreeEnd: number;
  start: number;
  end: number;
  /** The sum of their durations. */
  total: number;
}

const MIN_SIMILAR_SPANS = 5;

/** Return the groups by the index of the second sibling, whose row represents the group. */
export function findGroups({ spans }: Trace, calls: Calls): Map<number, SpanGroup> {
  const staysVisible = findLongest(spans);
  const isSimilar = (span: Span, first: Span) => !staysVisible.has(span) && isSameStep(span, first, calls);
  const groups = new Map<number, SpanGroup>();
  const seen = new Uint8Array(spans.length);
  spans.forEach((first, index) => {
    const next = spans[first.subtreeEnd];
    if (seen[index] || !next || !isSimilar(next, first)) return;
    const similar = findRun(spans, first, index, isSimilar);
    for (const spanIndex of similar) seen[spanIndex] = 1;
    if (similar.length < MIN_SIMILAR_SPANS) return;
    const [, second = index, ...others] = similar;
    const grouped = [second, ...others].flatMap((spanIndex) => spans[spanIndex] ?? []);
    groups.set(second, {
      count: grouped.length,
      subtreeEnd: grouped.at(-1)?.subtreeEnd ?? second + 1,
      start: grouped.reduce((min, span) => Math.min(min, span.start), Infinity),
      end: grouped.reduce((max, span) => Math.max(max, span.end), 0),
      total: grouped.reduce((sum, span) => sum + span.end - span.start, 0),
    });
  });
  return groups;
}

/** Return the indexes of a span and of the similar siblings directly after it. */
function findRun(spans: readonly Span[], first: Span, index: number, isSimilar: (span: Span, first: Span) => boolean): number[] {
  const indexes = [index];
  for (let next = first.subtreeEnd; ; next = spans[next]?.subtreeEnd ?? spans.length) {
    const span = spans[next];
    if (!span || span.parentIndex !== first.parentIndex || !isSimilar(span, first)) return indexes;
    indexes.push(next);
  }
}

/** Return the longest span below the root, and the longest one without children, each with its ancestors. */
function findLongest(spans: readonly Span[]): Set<Span> {
  const children = spans.filter((span) => span.parentIndex >= 0);
  const leaves = spans.filter((span, index) => span.subtreeEnd === index + 1);
  const longer = (max: Span | undefined, span: Span) => (max && max.end - max.start >= span.end - span.start ? max : span);
  const paths = new Set<Span>();
  for (const candidates of [children, leaves]) {
    for (let span = candidates.reduce(longer, undefined); span; span = spans[span.parentIndex]) paths.add(span);
  }
  return paths;
}

function isSameStep(first: Span, second: Span, calls: Calls): boolean {
  const [firstCall, secondCall] = [calls.get(first.id), calls.get(second.id)];
  return (
    (firstCall?.step ?? first.name) === (secondCall?.step ?? second.name) &&
    firstCall?.target === secondCall?.target &&
    first.service === second.service &&
    first.kind === second.kind &&
    first.isError === second.isError
  );
}
