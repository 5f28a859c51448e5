/**
 * Layered graph layout after Sugiyama, Tagawa and Toda (1981): callees are to the right of their callers, or below
 * them. The result does not depend on the order of nodes and edges. The steps in `layout/` speak of columns, and this
 * module turns their result.
 *
 * The library dagre (3.1) is too slow for large maps: for 300 nodes, it needs 2 to 4 seconds instead of 0.1. It also
 * cannot limit the size of a layer, so its drawing of 60 nodes is almost twice as wide and high.
 */
import { type Arc, removeCycles } from "./layout/cycles";
import { createLayeredGraph } from "./layout/layered-graph";
import { verticalPositions } from "./layout/vertical-positions";
import { reduceCrossings } from "./layout/crossings";
import { type Spot, routeEdges, smooth } from "./layout/edge-routes";
import { type Box, type Direction, EDGE_SPACE, LAYER_GAP, NODE, NODE_GAP, type Point, type Size } from "./layout/sizes";
import { FIGURES_SCALE } from "./viewport";

export { type Box, type Direction, NODE, type Point, type Size };

export interface Link {
  id: string;
  from: string;
  to: string;
}

export interface Layout extends Size {
  direction: Direction;
  nodes: ReadonlyMap<string, Box>;
  /**
   * An even number of points from caller to callee: the line is curved from the first to the second, straight to the
   * third, and so on.
   */
  links: ReadonlyMap<string, readonly Point[]>;
}

export interface LayoutOptions {
  widthOf?: (node: string) => number;
  direction?: Direction;
  /** Further nodes move to the next layer. */
  maxLayerSize?: number;
  /** The space to fill. The distances between nodes grow towards it, unless its height is infinite. */
  frame?: Size;
}

/** How much the distances within a layer may grow. */
const MAX_SPREAD = { right: 2.4, down: 1.8 };
/** The gap between layers in a drawing that is much longer than its frame. */
const TIGHT_GAP = 56;
const MAX_SMOOTHED_NODES = 60;
const ROW_HEIGHT = NODE.height + NODE_GAP;

export function computeLayout(nodes: readonly string[], links: readonly Link[], options: LayoutOptions = {}): Layout {
  const { widthOf = () => NODE.width, direction = "right", frame = { width: 0, height: Infinity } } = options;
  const maxLayerSize = options.maxLayerSize ?? Math.max(10, Math.ceil(2 * Math.sqrt(nodes.length)));
  const nodeNames = new Set(nodes);
  const visibleLinks = links
    .filter(({ from, to }) => nodeNames.has(from) && nodeNames.has(to))
    .sort((a, b) => compare(a.id, b.id));
  const connected = new Set(visibleLinks.flatMap(({ from, to }) => (from === to ? [] : [from, to])));
  const grid = layoutGrid(nodes.filter((name) => !connected.has(name)).sort(compare), widthOf, frame.width);
  const gap = grid.height && connected.size && 2 * NODE_GAP;
  const height = Math.max(frame.height / 2, frame.height - grid.height - gap);
  const layered = layoutLayers(
    [...connected].sort(compare),
    visibleLinks.filter(({ from, to }) => from !== to),
    { widthOf, direction, maxLayerSize, frame: { ...frame, height } },
  );
  const positions = new Map(layered.nodes);
  const left = Math.max(0, layered.width - grid.width) / 2;
  for (const [name, box] of grid.nodes) positions.set(name, { ...box, x: left + box.x, y: layered.height + gap + box.y });
  const loops = visibleLinks
    .filter(({ from, to }) => from === to)
    .map(({ id, from }) => [id, loopPoints(positions.get(from)!)] as const);
  return {
    direction,
    nodes: positions,
    links: new Map([...layered.links, ...loops]),
    width: Math.max(layered.width, grid.width),
    height: layered.height + gap + grid.height,
  };
}

const compare = (first: string, second: string) => (first < second ? -1 : first > second ? 1 : 0);
const max = (values: readonly number[]) => values.reduce((first, second) => Math.max(first, second), 0);
const clamp = (value: number, low: number, high: number) => Math.max(low, Math.min(high, value));

/** Return the ends of an edge from a node to itself. It is on the left, because a flag can be on the right. */
function loopPoints({ x, y, width }: Box): Point[] {
  return [44, 14].map((offset) => ({ x: x - width / 2 + offset, y: y - NODE.height / 2 }));
}

/** Lay out the nodes without edges in rows. */
function layoutGrid(names: readonly string[], widthOf: (node: string) => number, frameWidth: number) {
  const width = max(names.map(widthOf));
  const columnWidth = width + NODE_GAP;
  const squareGrid = Math.sqrt((names.length * ROW_HEIGHT) / columnWidth);
  const perRow = Math.max(1, Math.round(frameWidth / columnWidth - 0.25), Math.floor(squareGrid));
  const nodes = names.map((name, index): [string, Box] => {
    const [column, row] = [index % perRow, Math.floor(index / perRow)];
    return [name, { x: column * columnWidth + width / 2, y: row * ROW_HEIGHT + NODE.height / 2, width }];
  });
  return {
    nodes,
    width: Math.max(0, Math.min(names.length, perRow) * columnWidth - NODE_GAP),
    height: Math.max(0, Math.ceil(names.length / perRow) * ROW_HEIGHT - NODE_GAP),
  };
}

/** Lay out the nodes that have edges to others. */
function layoutLayers(names: readonly string[], links: readonly Link[], options: Required<LayoutOptions>) {
  const { widthOf, direction, maxLayerSize, frame } = options;
  const isDown = direction === "down";
  const vertexByName = new Map(names.map((name, index) => [name, index]));
  const originalArcs = links.map(({ from, to }): Arc => [vertexByName.get(from)!, vertexByName.get(to)!]);
  const arcs = removeCycles(names.length, originalArcs);
  const graph = createLayeredGraph(names.length, arcs, maxLayerSize);
  const widths = names.map(widthOf);
  const isBend = (vertex: number) => vertex >= names.length;
  const breadth = (vertex: number) => (isBend(vertex) ? 0 : isDown ? widths[vertex]! : NODE.height);
  const centres = verticalPositions({
    ...graph,
    columns: reduceCrossings(graph.columns, graph.predecessors, graph.successors),
    height: (vertex) => (isBend(vertex) ? EDGE_SPACE : breadth(vertex) + NODE_GAP),
    // Long edges are smoothed later, so nodes follow other nodes more than bends.
    weight: (vertex, neighbour) => (isBend(neighbour) ? (isBend(vertex) ? 2 : 0.25) : isBend(vertex) ? 0.5 : 1),
    maxHeight: (isDown ? frame.width : frame.height) + NODE_GAP,
  });
  const lengths = graph.columns.map((layer) => (isDown ? NODE.height : max(layer.map((vertex) => widths[vertex] ?? 0))));
  const { gap, spread } = fillFrame(lengths, centres, breadth, options);
  const [first, last] = extent(centres, breadth, spread);
  const spots: (Spot & { length: number })[] = [];
  let start = 0;
  graph.columns.forEach((layer, index) => {
    const length = lengths[index]!;
    for (const vertex of layer)
      spots[vertex] = { along: start + length / 2, across: centres[vertex]! * spread - first, length };
    start += length + gap;
  });
  const turn = ({ along, across }: Spot): Point => (isDown ? { x: across, y: along } : { x: along, y: across });
  const obstacles = names.map((_, vertex) => ({ ...spots[vertex]!, breadth: breadth(vertex) }));
  const routes = routeEdges(graph, (vertex) => spots[vertex]!);
  const paths = routes.map((route) => (names.length > MAX_SMOOTHED_NODES ? route : smooth(route, obstacles)).map(turn));
  const corner = turn(names.length ? { along: start - gap, across: last - first } : { along: 0, across: 0 });
  const box = (vertex: number): Box => ({ ...turn(spots[vertex]!), width: isDown ? widths[vertex]! : spots[vertex]!.length });
  return {
    nodes: names.map((name, vertex) => [name, box(vertex)] as const),
    links: links.map(({ id }, index) => {
      const path = paths[index]!;
      return [id, arcs[index] === originalArcs[index] ? path : path.toReversed()] as const;
    }),
    width: corner.x,
    height: corner.y,
  };
}

/** Return where the vertices begin and end across the layers, if their centres are multiplied by `spread`. */
function extent(centres: readonly number[], breadth: (vertex: number) => number, spread: number): [number, number] {
  return centres.reduce<[number, number]>(
    ([first, last], centre, vertex) => [
      Math.min(first, centre * spread - breadth(vertex) / 2),
      Math.max(last, centre * spread + breadth(vertex) / 2),
    ],
    [Infinity, -Infinity],
  );
}

/** Return the gap between layers, and the factor for distances within them, with which a drawing fills its frame. */
function fillFrame(
  lengths: readonly number[],
  centres: readonly number[],
  breadth: (vertex: number) => number,
  { direction, frame }: Required<LayoutOptions>,
): { gap: number; spread: number } {
  const [usualGap, maxGap] = LAYER_GAP[direction];
  const [frameLength, frameBreadth] = direction === "down" ? [frame.height, frame.width] : [frame.width, frame.height];
  const [nodesLength, gaps] = [lengths.reduce((sum, length) => sum + length, 0), Math.max(1, lengths.length - 1)];
  const isTight = frameLength > 0 && frameLength < 0.75 * (nodesLength + gaps * usualGap);
  const minGap = isTight ? Math.min(usualGap, TIGHT_GAP) : usualGap;
  const [first, last] = extent(centres, breadth, 1);
  const widest = max(centres.map((_, vertex) => breadth(vertex)));
  // A drawing that has to shrink has more room in its other dimension. One that would be too small is moved instead.
  const fittingScale = Math.min(1, frameLength / (nodesLength + gaps * minGap), frameBreadth / (last - first));
  const scale = fittingScale >= FIGURES_SCALE ? fittingScale : 1;
  const freeGap = (frameLength / scale - nodesLength) / gaps;
  const gap = Number.isFinite(freeGap) ? clamp(freeGap, minGap, maxGap) : minGap * 1.25;
  const spread = (frameBreadth / scale - widest) / Math.max(1, last - first - widest);
  // Edges would be too flat in a narrow gap.
  const maxSpread = Math.min(MAX_SPREAD[direction], 1 + gap / 60);
  return { gap, spread: Number.isFinite(spread) ? clamp(spread, 1, maxSpread) : 1.25 };
}
