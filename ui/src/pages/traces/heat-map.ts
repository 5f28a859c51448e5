/** Requests by latency and time, as counted by /api/v1/latency/heatmap. */
import type { HeatmapAnswer } from "../../api/schemas";
import type { Drag } from "../../components/drag";

/** The times and durations of the selected cells. */
export interface HeatMapSelection {
  from: bigint;
  to: bigint;
  minDuration: number;
  maxDuration: number;
  requests: number;
}

/** Return the cells that a rectangle touches, or null on an empty map. */
export function selectCells({ rows, columns, step_ns }: HeatmapAnswer, drag: Drag): HeatMapSelection | null {
  const [left, right] = cellRange(drag.fromX, drag.toX, columns.length);
  const [low, high] = cellRange(1 - drag.fromY, 1 - drag.toY, rows.length);
  const [first, last] = [columns[left], columns[right]];
  const [shortest, longest] = [rows[low], rows[high]];
  if (!first || !last || !shortest || !longest) return null;
  return {
    from: BigInt(first.t),
    to: BigInt(last.t) + BigInt(step_ns),
    minDuration: shortest.above_ns,
    maxDuration: longest.up_to_ns,
    requests: columns
      .slice(left, right + 1)
      .flatMap(({ counts }) => counts.slice(low, high + 1))
      .reduce((sum, n) => sum + n, 0),
  };
}

/** Return the vertical position of a duration, from 0 at the bottom to 1 at the top. */
export function relativeHeight({ rows }: HeatmapAnswer, ns: number): number {
  const index = rows.findIndex((row) => ns <= row.up_to_ns);
  const row = rows[index];
  if (!row) return 1;
  const withinRow = row.above_ns ? Math.log(ns / row.above_ns) / Math.log(row.up_to_ns / row.above_ns) : 0;
  return (index + Math.max(0, withinRow)) / rows.length;
}

/** Return at least two durations that label the axis: the roundest ones that its range contains, or else its ends. */
export function durationLabels({ rows }: HeatmapAnswer): number[] {
  const [shortest, longest] = [rows.find((row) => row.above_ns > 0)?.above_ns ?? 0, rows.at(-1)?.up_to_ns ?? 0];
  const multiples = (factors: number[]) =>
    Array.from({ length: 16 }, (_, power) => factors.map((factor) => factor * 10 ** power))
      .flat()
      .filter((ns) => ns > shortest && ns <= longest);
  return [[1], [1, 2, 5]].map(multiples).find((labels) => labels.length > 1) ?? [...new Set([shortest, longest])];
}

/** Return the duration above which about the slowest tenth of the requests is, unless that would be most of them. */
export function slowThreshold({ rows }: HeatmapAnswer): number | undefined {
  const total = rows.reduce((sum, row) => sum + row.n, 0);
  let threshold: number | undefined;
  let slower = 0;
  for (const row of rows.toReversed()) {
    if (slower >= total / 10 || slower + row.n > total / 2) break;
    slower += row.n;
    if (row.n) threshold = row.above_ns;
  }
  return threshold;
}

function cellRange(first: number, second: number, count: number): [number, number] {
  const cell = (share: number) => Math.min(count - 1, Math.floor(share * count));
  return first < second ? [cell(first), cell(second)] : [cell(second), cell(first)];
}
