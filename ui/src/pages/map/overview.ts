/** The part of a large map that is shown at first. */
import { type Graph, type GraphEdge, endIds, nodeId, selectNodes } from "./graph";
import { NARROW_WIDTH, layoutGraph, scaleToFit } from "./graph-layout";
import type { Size } from "./layout";
import { edgeTone, troubledNodes } from "./problems";
import { FIGURES_SCALE } from "./viewport";

/** More nodes are too small to read on one screen, or on a phone. */
const [MAX_COMPLETE_NODES, MAX_COMPLETE_NODES_ON_PHONES] = [60, 16];
const EDGE_COUNTS = [6, 10, 15, 20, 26, 32];
const READABLE_SCALE = 0.88;
/** The selection grows from at least so many nodes, and from at most so many with a problem. */
const [MIN_SEEDS, MAX_SEEDS] = [2, 8];

/**
 * Return a small map as it is. Of a large one, return its problems and as many calls around them as are readable.
 * `centre`: the ids of nodes that must be included.
 */
export function selectOverview(map: Graph, frame: Size, centre: readonly string[] = []): Graph {
  if (map.nodes.length <= (frame.width < NARROW_WIDTH ? MAX_COMPLETE_NODES_ON_PHONES : MAX_COMPLETE_NODES)) return map;
  if (!map.edges.length) return map; // nodes without edges form a grid
  return selectPart(map, frame, centre);
}

/** Return the whole map if its figures can be read in a frame, and otherwise a part that needs no scrolling. */
export function selectFitting(map: Graph, frame: Size): Graph {
  if (map.nodes.length <= MAX_COMPLETE_NODES && scaleToFit(layoutGraph(map, frame), frame) >= FIGURES_SCALE) return map;
  if (map.edges.length) return selectPart(map, frame, []);
  const busiest = map.nodes.toSorted((a, b) => b.requests - a.requests);
  return { nodes: [...new Set([...troubledNodes(map.nodes), ...busiest])].slice(0, MAX_SEEDS), edges: [] };
}

function selectPart(map: Graph, frame: Size, centre: readonly string[]): Graph {
  const troubled = [...centre, ...troubledNodes(map.nodes).slice(0, MAX_SEEDS).map(nodeId)];
  const isCentral = (edge: GraphEdge) => endIds(edge).some((id) => centre.includes(id));
  const ranked = [...new Set([...rankEdges(map.edges.filter(isCentral), centre), ...rankEdges(map.edges, troubled)])];
  let overview: Graph | undefined;
  for (const count of EDGE_COUNTS) {
    const graph = selectNodes(map, new Set([...troubled, ...ranked.slice(0, count).flatMap(endIds)]));
    if (overview && scaleToFit(layoutGraph(graph, frame), frame) < READABLE_SCALE) break;
    overview = graph;
  }
  return overview ?? map;
}

/** Sort edges: those with a problem first, then by their distance from a problem or a busy call, then by traffic. */
function rankEdges(edges: readonly GraphEdge[], troubled: readonly string[]): GraphEdge[] {
  const severity = (edge: GraphEdge) => ({ bad: 2, warning: 1, none: 0 })[edgeTone(edge) ?? "none"];
  const sorted = edges
    .map((edge) => ({ edge, ends: spreadingEnds(edge), severity: severity(edge), traffic: traffic(edge) }))
    .sort((a, b) => b.severity - a.severity || b.edge.errors - a.edge.errors || b.traffic - a.traffic || b.edge.calls - a.edge.calls);
  const ranked = new Set(sorted.filter((item) => item.severity > 0));
  const reached = new Set([...troubled, ...[...ranked].flatMap(({ ends }) => ends)]);
  const maxCount = EDGE_COUNTS.at(-1)!;
  while (ranked.size < Math.min(maxCount, sorted.length)) {
    const rest = sorted.filter((item) => !ranked.has(item));
    const adjacent = rest.filter(({ ends, traffic }) => traffic > 0 && ends.some((id) => reached.has(id)));
    for (const item of adjacent.length && reached.size >= MIN_SEEDS ? adjacent : rest.slice(0, 1)) {
      ranked.add(item);
      for (const id of item.ends) reached.add(id);
    }
  }
  return [...ranked].map(({ edge }) => edge);
}

/** Return the ends whose other calls are related. Users and shared databases would connect everything. */
const spreadingEnds = (edge: GraphEdge) =>
  endIds(edge).filter((_, end) => ["service", "messaging"].includes(end ? edge.server_type : edge.client_type));

/**
 * Return how much an edge says about the usual work. Calls from users show nothing of the structure. If the slowest and
 * the typical call are in one trace, the calls probably come from one batch.
 */
const traffic = (edge: GraphEdge) => (edge.client_type === "user" ? 1 : edge.exemplars.length < 2 ? 0 : 1 + edge.calls);
