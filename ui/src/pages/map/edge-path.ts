/** SVG paths for the edges of the map. */
import type { Point } from "./layout";

/** Return a path that is curved from the first point to the second, straight to the third, and so on. */
export function edgePath(points: readonly Point[]): string {
  const [start, ...rest] = points;
  if (!start) return "";
  const parts = rest.map((to, index) => {
    if (index % 2) return `L${formatPoint(to)}`;
    const from = points[index]!;
    const half = (from.x + to.x) / 2;
    return `C${formatPoint({ x: half, y: from.y })} ${formatPoint({ x: half, y: to.y })} ${formatPoint(to)}`;
  });
  return `M${formatPoint(start)}${parts.join("")}`;
}

/** The height of the loop above a node that calls itself. */
const LOOP_HEIGHT = 30;

export function loopPath([from, to]: readonly Point[]): string {
  if (!from || !to) return "";
  return `M${formatPoint(from)}C${formatPoint({ x: from.x + 10, y: from.y - LOOP_HEIGHT })} ${formatPoint({ x: to.x - 10, y: to.y - LOOP_HEIGHT })} ${formatPoint(to)}`;
}

/** Return the position of the label in the first curve of an edge. */
export function edgeLabelPosition([from, to]: readonly Point[], isNearStart: boolean): Point {
  if (!from || !to) return { x: 0, y: 0 };
  const share = isNearStart ? 0.35 : 0.65;
  const down = 3 * share * share - 2 * share * share * share;
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * down };
}

export function loopLabelPosition([from, to]: readonly Point[]): Point {
  return from && to ? { x: (from.x + to.x) / 2, y: from.y - LOOP_HEIGHT * 0.75 } : { x: 0, y: 0 };
}

const formatPoint = ({ x, y }: Point) => `${round(x)},${round(y)}`;
const round = (value: number) => Math.round(value * 10) / 10;
