/** The part of a large map that is shown at first. */
import type { MapEdge } from "../../api/types";
import { type Graph, clientId, layoutGraph, nodeId, serverId } from "./graph";
import type { Size } from "./viewport";

/** More nodes are too small to read on one screen. */
const MAX_COMPLETE_NODES = 60;
const EDGE_COUNTS = [8, 12, 16, 22, 30, 40, 52, 66];
const READABLE_SCALE = 0.6;
/** The map highlights errors from this ratio on, before a service is failing (docs/reference/health.md). */
export const HIGHLIGHT_RATIO = 0.01;

/** Return a small map as it is. Of a large one, return as many edges as are readable in a frame, failing ones first. */
export function selectOverview(map: Graph, frame: Size): Graph {
  if (map.nodes.length <= MAX_COMPLETE_NODES) return map;
  if (!map.edges.length) return map; // nodes without edges form a grid
  const failures = (edge: MapEdge) => (edge.error_ratio >= HIGHLIGHT_RATIO ? edge.errors : 0);
  // Calls from users are the busiest, but show nothing of the structure.
  const traffic = (edge: MapEdge) => (edge.client_type === "user" ? 0 : edge.calls);
  const ranked = map.edges.toSorted(
    (a, b) => failures(b) - failures(a) || traffic(b) - traffic(a) || b.calls - a.calls,
  );
  const nodeById = new Map(map.nodes.map((node) => [nodeId(node), node]));
  let overview: Graph | undefined;
  for (const count of EDGE_COUNTS) {
    const edges = ranked.slice(0, count);
    const ids = new Set(edges.flatMap((edge) => [clientId(edge), serverId(edge)]));
    const graph = { nodes: [...ids].flatMap((id) => nodeById.get(id) ?? []), edges };
    const { width, height } = layoutGraph(graph);
    if (overview && Math.min(frame.width / width, frame.height / height) < READABLE_SCALE) break;
    overview = graph;
  }
  return overview ?? map;
}
