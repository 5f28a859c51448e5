/** Finds the node that an arrow key selects. */
import type { Point } from "./layout";

const DIRECTIONS: Readonly<Record<string, Point>> = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
};

export const arrowDirection = (key: string): Point | undefined => DIRECTIONS[key];

/**
 * Return the nearest node in a direction, preferring those straight ahead. Without a start, return the top left node.
 */
export function findNearestNode(
  nodes: ReadonlyMap<string, Point>,
  from: Point | undefined,
  direction: Point,
): string | undefined {
  let nearest: string | undefined;
  let minDistance = Infinity;
  for (const [id, { x, y }] of nodes) {
    const forward = from ? (x - from.x) * direction.x + (y - from.y) * direction.y : x + y;
    const sideways = from ? Math.abs((x - from.x) * direction.y) + Math.abs((y - from.y) * direction.x) : 0;
    if ((from && forward <= 0) || forward + 3 * sideways >= minDistance) continue;
    [nearest, minDistance] = [id, forward + 3 * sideways];
  }
  return nearest;
}
