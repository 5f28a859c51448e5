/**
 * The critical path: for each moment of a trace, the span that its end depended on. The path is computed backwards. The
 * end of a span depended on the child that ended last. Before that child started, it depended on the child that had
 * ended last by then, or on the span's own work. Time in a child after the end of its parent is cut off, because
 * nothing waited for it.
 */
import type { Span, Trace } from "./trace";

/** A period in which the trace waited for one span, in nanoseconds since its start. */
export interface Segment {
  /** The index of the span. */
  span: number;
  start: number;
  end: number;
}

/** Return the critical path, latest segment first. Without a root span, it covers all spans that have no parent. */
export function criticalPath(trace: Trace): Segment[] {
  const root = trace.spans[trace.root];
  if (!root) return [];
  const childrenByParent = indexChildren(trace);
  const path: Segment[] = [];
  const pending: Segment[] = root.parentId
    ? findWaits(childrenByParent.get(-1) ?? [], trace.spans, 0, trace.duration).children
    : [{ span: trace.root, start: root.start, end: root.end }];
  for (let next = pending.pop(); next; next = pending.pop()) {
    const { span, start, end } = next;
    const { children, gaps } = findWaits(childrenByParent.get(span) ?? [], trace.spans, start, end);
    for (const gap of gaps) path.push({ span, ...gap });
    for (const child of children) pending.push(child); // not `push(...children)`: the number of arguments is limited
  }
  return path.sort((first, second) => second.start - first.start);
}

/** Group segments by the index of their span. */
export function groupBySpan(path: readonly Segment[]): Map<number, Segment[]> {
  const segmentsBySpan = new Map<number, Segment[]>();
  for (const segment of path) segmentsBySpan.set(segment.span, [...(segmentsBySpan.get(segment.span) ?? []), segment]);
  return segmentsBySpan;
}

/** Merge segments of a span with smaller gaps than `minGap`, which would be invisible. */
export function mergeSegments(path: readonly Segment[], minGap: number): Segment[] {
  const last = new Map<number, Segment>();
  const merged: Segment[] = [];
  for (const segment of path) {
    const later = last.get(segment.span);
    if (later && later.start - segment.end < minGap) {
      later.start = segment.start;
      continue;
    }
    const copy = { ...segment };
    last.set(segment.span, copy);
    merged.push(copy);
  }
  return merged;
}

interface Waits {
  children: Segment[];
  /** Periods in which the span waited for none of its children. */
  gaps: { start: number; end: number }[];
}

/** Return which child spans the end of a period depended on, one after the other. */
function findWaits(spanIndexes: readonly number[], spans: readonly Span[], start: number, end: number): Waits {
  const clippedSpans = spanIndexes
    .map((span) => ({
      span,
      start: Math.max(start, spans[span]?.start ?? 0),
      end: Math.min(end, spans[span]?.end ?? 0),
    }))
    .filter((child) => child.start < child.end)
    .sort((first, second) => second.end - first.end || first.start - second.start);
  const waits: Waits = { children: [], gaps: [] };
  let waitEnd = end;
  for (const child of clippedSpans) {
    if (child.end > waitEnd) continue;
    if (child.end < waitEnd) waits.gaps.push({ start: child.end, end: waitEnd });
    waits.children.push(child);
    waitEnd = child.start;
  }
  if (waitEnd > start) waits.gaps.push({ start, end: waitEnd });
  return waits;
}

function indexChildren({ spans }: Trace): Map<number, number[]> {
  const childrenByParent = new Map<number, number[]>();
  spans.forEach((span, index) => {
    const siblings = childrenByParent.get(span.parentIndex);
    if (siblings) siblings.push(index);
    else childrenByParent.set(span.parentIndex, [index]);
  });
  return childrenByParent;
}
