/** Statistics of a trace by service and operation. */
import type { Trace } from "./trace";

export interface OperationStatistics {
  service: number;
  name: string;
  count: number;
  errors: number;
  /** The sum of all durations, including those of parallel spans. */
  total: number;
  /** The part of `total` without the time in child spans. */
  selfTime: number;
  longest: number;
}

export function statistics(trace: Trace): OperationStatistics[] {
  const selfTimes = computeSelfTimes(trace);
  const lines = new Map<string, OperationStatistics>();
  trace.spans.forEach(({ service, name, isError, start, end }, index) => {
    const key = `${service} ${name}`;
    const line = lines.get(key) ?? { service, name, count: 0, errors: 0, total: 0, selfTime: 0, longest: 0 };
    lines.set(key, line);
    line.count += 1;
    line.errors += Number(isError);
    line.total += end - start;
    line.selfTime += selfTimes[index] ?? 0;
    line.longest = Math.max(line.longest, end - start);
  });
  return [...lines.values()].sort((first, second) => second.selfTime - first.selfTime);
}

/** Return the span with the longest self time. */
export function findSlowestSpan(trace: Trace): { index: number; selfTime: number } {
  let slowest = { index: trace.root, selfTime: 0 };
  computeSelfTimes(trace).forEach((selfTime, index) => {
    if (selfTime > slowest.selfTime) slowest = { index, selfTime };
  });
  return slowest;
}

/** Return the duration of each span without the time in its children. */
export function computeSelfTimes({ spans }: Trace): Float64Array {
  const selfTimes = new Float64Array(spans.map((span) => span.end - span.start));
  const covered = new Float64Array(spans.map((span) => span.start));
  // Siblings are sorted by their start, so each one only adds the time after the end of those before it.
  for (const { parentIndex, start, end } of spans) {
    const parent = spans[parentIndex];
    if (!parent) continue;
    const from = Math.max(start, covered[parentIndex] ?? 0);
    const to = Math.min(end, parent.end);
    if (to <= from) continue;
    selfTimes[parentIndex] = (selfTimes[parentIndex] ?? 0) - (to - from);
    covered[parentIndex] = to;
  }
  return selfTimes;
}
