/** Sorts the vertices of each column so that few arcs cross. */

const SWEEPS = 10;
const MAX_FUTILE_SWEEPS = 2;
/** A sweep is futile if it leaves more than this share of the crossings. */
const FUTILE_RATIO = 0.95;

/**
 * Return the columns with sorted vertices. Repeatedly sorts by the mean position of the neighbours and keeps the best
 * result.
 */
export function reduceCrossings(
  columns: readonly number[][],
  predecessors: readonly number[][],
  successors: readonly number[][],
): number[][] {
  const positions = new Array<number>(predecessors.length).fill(0);
  const updatePositions = (column: readonly number[]) => column.forEach((vertex, index) => (positions[vertex] = index));
  let current = columns.map((column) => [...column]);
  current.forEach(updatePositions);
  let best = current;
  let fewest = countCrossings(current, successors, positions);
  let futileSweeps = 0;
  for (let sweep = 0; sweep < SWEEPS && fewest > 0 && futileSweeps < MAX_FUTILE_SWEEPS; sweep++) {
    const isRightwards = sweep % 2 === 0;
    current = [...current];
    for (let step = 1; step < current.length; step++) {
      const index = isRightwards ? step : current.length - 1 - step;
      current[index] = sortByNeighbours(current[index]!, isRightwards ? predecessors : successors, positions);
      updatePositions(current[index]!);
    }
    const count = countCrossings(current, successors, positions);
    futileSweeps = count < fewest * FUTILE_RATIO ? 0 : futileSweeps + 1;
    if (count < fewest) [best, fewest] = [current, count];
  }
  return best;
}

/** Sort vertices by the mean position of their neighbours. Vertices without neighbours keep their position. */
function sortByNeighbours(
  column: readonly number[],
  neighbours: readonly number[][],
  positions: readonly number[],
): number[] {
  const targets = column.map((vertex) => {
    const adjacent = neighbours[vertex]!;
    return { vertex, position: adjacent.length ? mean(adjacent, positions) : positions[vertex]! };
  });
  return targets
    .sort((a, b) => a.position - b.position || positions[a.vertex]! - positions[b.vertex]!)
    .map(({ vertex }) => vertex);
}

function mean(vertices: readonly number[], positions: readonly number[]): number {
  let sum = 0;
  for (const vertex of vertices) sum += positions[vertex]!;
  return sum / vertices.length;
}

/** Count the pairs of arcs that cross between adjacent columns. */
export function countCrossings(
  columns: readonly number[][],
  successors: readonly number[][],
  positions: readonly number[],
): number {
  let total = 0;
  const size = Math.max(...columns.map((column) => column.length));
  columns.forEach((column) => {
    const ends: number[] = [];
    for (const vertex of column) {
      const targets = successors[vertex]!;
      if (targets.length === 1) ends.push(positions[targets[0]!]!);
      else ends.push(...targets.map((target) => positions[target]!).sort((a, b) => a - b));
    }
    total += countInversions(ends, size);
  });
  return total;
}

/** Count the pairs in the wrong order with a Fenwick tree. Values must be below `size`. */
function countInversions(values: readonly number[], size: number): number {
  const tree = new Int32Array(size + 1);
  let total = 0;
  values.forEach((value, count) => {
    let upTo = 0;
    for (let node = value + 1; node > 0; node -= node & -node) upTo += tree[node]!;
    total += count - upTo;
    for (let node = value + 1; node <= size; node += node & -node) tree[node]!++;
  });
  return total;
}
