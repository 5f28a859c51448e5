/**
 * Layered graph layout after Sugiyama, Tagawa and Toda (1981): callers on the left, callees on the right. The result
 * does not depend on the order of nodes and edges.
 */
import { type Arc, removeCycles } from "./layout/cycles";
import { createLayeredGraph } from "./layout/layered-graph";
import { verticalPositions } from "./layout/vertical-positions";
import { reduceCrossings } from "./layout/crossings";
import { routeEdges } from "./layout/edge-routes";
import { type Box, COLUMN_GAP, EDGE_HEIGHT, NODE, type Point, ROW_HEIGHT } from "./layout/sizes";

export { type Box, NODE, type Point };

export interface Link {
  id: string;
  from: string;
  to: string;
}

export interface Layout {
  /** The nodes of a column are as wide as the widest one. */
  nodes: ReadonlyMap<string, Box>;
  /**
   * An even number of points from caller to callee: the line is curved from the first to the second, straight to the
   * third, and so on.
   */
  links: ReadonlyMap<string, readonly Point[]>;
  width: number;
  height: number;
}

type WidthOf = (node: string) => number;

export function computeLayout(
  nodes: readonly string[],
  links: readonly Link[],
  widthOf: WidthOf = () => NODE.width,
): Layout {
  const nodeNames = new Set(nodes);
  const visibleLinks = links
    .filter(({ from, to }) => nodeNames.has(from) && nodeNames.has(to))
    .sort((a, b) => compare(a.id, b.id));
  const connected = new Set(visibleLinks.flatMap(({ from, to }) => (from === to ? [] : [from, to])));
  const layered = layoutLayers(
    [...connected].sort(compare),
    visibleLinks.filter(({ from, to }) => from !== to),
    widthOf,
  );
  const isolated = nodes.filter((name) => !connected.has(name)).sort(compare);
  const width = maxWidth(isolated, widthOf);
  const columnWidth = width + COLUMN_GAP;
  const squareGrid = Math.sqrt((isolated.length * ROW_HEIGHT) / columnWidth);
  const perRow = Math.max(4, Math.round(layered.width / columnWidth), Math.ceil(squareGrid));
  const top = layered.height && layered.height + NODE.height;
  const isolatedPositions = isolated.map((name, index): [string, Box] => [
    name,
    {
      x: (index % perRow) * columnWidth + width / 2,
      y: top + Math.floor(index / perRow) * ROW_HEIGHT + ROW_HEIGHT / 2,
      width,
    },
  ]);
  const positions = new Map([...layered.nodes, ...isolatedPositions]);
  const loops = visibleLinks
    .filter(({ from, to }) => from === to)
    .map(({ id, from }) => [id, loopPoints(positions.get(from)!)] as const);
  return {
    nodes: positions,
    links: new Map([...layered.links, ...loops]),
    width: Math.max(layered.width, Math.min(isolated.length, perRow) * columnWidth - COLUMN_GAP),
    height: isolated.length ? top + Math.ceil(isolated.length / perRow) * ROW_HEIGHT : layered.height,
  };
}

const compare = (first: string, second: string) => (first < second ? -1 : first > second ? 1 : 0);

const maxWidth = (nodes: readonly string[], widthOf: WidthOf) =>
  nodes.reduce((max, node) => Math.max(max, widthOf(node)), NODE.width);

function loopPoints({ x, y }: Point): Point[] {
  const top = y - NODE.height / 2;
  return [
    { x: x + 30, y: top },
    { x: x - 30, y: top },
  ];
}

/** Lay out the nodes that have edges to others. */
function layoutLayers(names: readonly string[], links: readonly Link[], widthOf: WidthOf): Layout {
  if (!names.length) return { nodes: new Map(), links: new Map(), width: 0, height: 0 };
  const vertexByName = new Map(names.map((name, index) => [name, index]));
  const originalArcs = links.map(({ from, to }): Arc => [vertexByName.get(from)!, vertexByName.get(to)!]);
  const arcs = removeCycles(names.length, originalArcs);
  const graph = createLayeredGraph(names.length, arcs);
  const isBend = (vertex: number) => vertex >= names.length;
  const height = (vertex: number) => (isBend(vertex) ? EDGE_HEIGHT : ROW_HEIGHT);
  const centres = verticalPositions({
    ...graph,
    columns: reduceCrossings(graph.columns, graph.predecessors, graph.successors),
    height,
    weight: (from, to) => (isBend(from) ? 3 : 1) * (isBend(to) ? 3 : 1),
  });
  const positions: Box[] = [];
  let left = 0;
  for (const column of graph.columns) {
    const nodes = column.flatMap((vertex) => names[vertex] ?? []);
    const width = maxWidth(nodes, widthOf);
    for (const vertex of column) positions[vertex] = { x: left + width / 2, y: centres[vertex]!, width };
    left += width + COLUMN_GAP;
  }
  const paths = routeEdges(graph, (vertex) => positions[vertex]!);
  return {
    nodes: new Map(names.map((name, index) => [name, positions[index]!])),
    links: new Map(
      links.map(({ id }, index) => [
        id,
        arcs[index] === originalArcs[index] ? paths[index]! : paths[index]!.toReversed(),
      ]),
    ),
    width: left - COLUMN_GAP,
    height: centres.reduce((max, centre, vertex) => Math.max(max, centre + height(vertex) / 2), 0),
  };
}
