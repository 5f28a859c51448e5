/** Removes cycles from directed graphs, whose vertices are numbers from 0. */

export type Arc = readonly [from: number, to: number];

/** Return the vertices to which the arcs of each vertex lead. */
export function adjacencyList(vertices: number, arcs: readonly Arc[]): number[][] {
  const next: number[][] = Array.from({ length: vertices }, () => []);
  for (const [from, to] of arcs) next[from]!.push(to);
  return next;
}

export const reverse = ([from, to]: Arc): Arc => [to, from];

/**
 * Reverse as few arcs as possible so that no cycle is left (Eades, Lin and Smyth, 1993). Keeps the order of the arcs.
 * No arc may lead from a vertex to itself.
 */
export function removeCycles(vertices: number, arcs: readonly Arc[]): Arc[] {
  const successors = adjacencyList(vertices, arcs);
  const predecessors = adjacencyList(vertices, arcs.map(reverse));
  const outgoing = successors.map((to) => to.length);
  const incoming = predecessors.map((from) => from.length);
  const rank = new Array<number>(vertices).fill(0);
  const remaining = new Set(rank.keys());
  const removable = [...remaining].filter((vertex) => outgoing[vertex] === 0 || incoming[vertex] === 0);
  let [firstRank, lastRank] = [0, vertices];
  const assignRank = (vertex: number) => {
    if (!remaining.delete(vertex)) return;
    rank[vertex] = outgoing[vertex] === 0 ? --lastRank : firstRank++;
    for (const to of successors[vertex]!) if (--incoming[to]! === 0) removable.push(to);
    for (const from of predecessors[vertex]!) if (--outgoing[from]! === 0) removable.push(from);
  };
  while (remaining.size) {
    for (let vertex = removable.pop(); vertex !== undefined; vertex = removable.pop()) assignRank(vertex);
    if (remaining.size)
      assignRank(
        chooseStart(
          remaining,
          (vertex) => outgoing[vertex]! - incoming[vertex]!,
          (vertex) => predecessors[vertex]!.length - incoming[vertex]!,
        ),
      );
  }
  return arcs.map((arc) => (rank[arc[0]]! > rank[arc[1]]! ? reverse(arc) : arc));
}

/**
 * Return the vertex with the most outgoing compared to incoming arcs. Ties go to the one with the most predecessors
 * already ranked.
 */
function chooseStart(
  remaining: ReadonlySet<number>,
  surplus: (vertex: number) => number,
  entered: (vertex: number) => number,
): number {
  const better = (first: number, second: number) =>
    surplus(first) - surplus(second) || entered(first) - entered(second);
  return [...remaining].reduce((best, vertex) => (better(vertex, best) > 0 ? vertex : best));
}
