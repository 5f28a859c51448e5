/** Calculates the points of edges between positioned nodes. */
import type { LayeredGraph } from "./layered-graph";
import { type Box, NODE, type Point } from "./sizes";

/** The preferred distance between the ends of edges at a node. */
const PORT_DISTANCE = 7;

/** Return an even number of points for each chain. */
export function routeEdges(
  { chains, predecessors, successors }: LayeredGraph,
  position: (vertex: number) => Box,
): Point[][] {
  const duplicateIndexes = countEarlierDuplicates(chains);
  // Cached for each side of a node, because thousands of edges can end there.
  const portIndexes = new Map<readonly number[], Map<number, number>>();
  const portIndex = (neighbours: readonly number[]) => {
    const cached = portIndexes.get(neighbours);
    if (cached) return cached;
    const sorted = neighbours.toSorted((first, second) => position(second).y - position(first).y || second - first);
    const indexByVertex = new Map(sorted.map((vertex, index) => [vertex, sorted.length - 1 - index]));
    portIndexes.set(neighbours, indexByVertex);
    return indexByVertex;
  };
  /** Return where an edge starts or ends at a node. Edges are sorted by the position of the other end. */
  const portY = (node: number, to: number, neighbours: readonly number[], chain: number) => {
    const slot = portIndex(neighbours).get(to)! + duplicateIndexes[chain]!;
    return (
      position(node).y +
      (slot - (neighbours.length - 1) / 2) * Math.min(PORT_DISTANCE, (NODE.height - 12) / neighbours.length)
    );
  };
  const half = (vertex: number) => position(vertex).width / 2;
  return chains.map((chain, index) => {
    const [from, to] = [chain[0]!, chain.at(-1)!];
    return [
      { x: position(from).x + half(from), y: portY(from, chain[1]!, successors[from]!, index) },
      ...chain.slice(1, -1).flatMap((bend) => {
        const { x, y } = position(bend);
        return [
          { x: x - half(bend), y },
          { x: x + half(bend), y },
        ];
      }),
      { x: position(to).x - half(to), y: portY(to, chain.at(-2)!, predecessors[to]!, index) },
    ];
  });
}

/** Return for each chain how many equal ones precede it, so that parallel edges do not overlap. */
function countEarlierDuplicates(chains: readonly number[][]): number[] {
  const seen = new Map<string, number>();
  return chains.map((chain) => {
    const count = seen.get(String(chain)) ?? 0;
    seen.set(String(chain), count + 1);
    return count;
  });
}
