/** The nodes and edges of the map, and the ids that identify them in the URL. */
import type { Severity } from "../../api/alert-summary";
import type { MapEdge, MapNode, NodeType } from "../../api/types";
import type { Failure, MapSlowdowns, Slowdown } from "./types";

type Ends = Pick<MapEdge, "client" | "client_type" | "server" | "server_type" | "connection">;

export const createNodeId = (type: NodeType, name: string) => `${type}:${name}`;
export const nodeId = (node: Pick<MapNode, "type" | "name">) => createNodeId(node.type, node.name);
export const clientId = (edge: Ends) => createNodeId(edge.client_type, edge.client);
export const serverId = (edge: Ends) => createNodeId(edge.server_type, edge.server);
export const edgeId = (edge: Ends) => `${clientId(edge)}>${serverId(edge)}/${edge.connection}`;
export const endIds = (edge: Ends) => [clientId(edge), serverId(edge)];

/** `failing` starts as that of the map itself. Once the comparison with the past is loaded, usual errors do not count. */
export interface Judged {
  failing: boolean;
  failure?: Failure | undefined;
  slowdown?: Slowdown | undefined;
}

/** `isSilent` and `isDelayed` come from the list of services. */
export type GraphNode = MapNode & Judged & { severity?: Severity; isSilent?: boolean; isDelayed?: boolean };
export type GraphEdge = MapEdge & Judged;

export interface Graph {
  nodes: readonly GraphNode[];
  edges: readonly GraphEdge[];
}

/** Add to each node and edge whether it is failing or slower than usual, and to each node the severity of its alerts. */
export function withProblems(
  graph: Graph,
  slowdowns: MapSlowdowns | undefined,
  severityOf: (name: string) => Severity | undefined,
): Graph {
  const slow = new Map<string, Slowdown>([...byId(slowdowns?.nodes, nodeId), ...byId(slowdowns?.edges, edgeId)]);
  const failures = new Map<string, Failure>([...byId(slowdowns?.failing_nodes, nodeId), ...byId(slowdowns?.failing_edges, edgeId)]);
  function judge<Item extends Judged>(item: Item, id: string): Item {
    const [slowdown, failure] = [slow.get(id), failures.get(id)];
    return slowdown || failure ? { ...item, slowdown, failure, failing: failure ? !failure.usual : item.failing } : item;
  }
  const nodes = graph.nodes.map((node) => {
    const severity = severityOf(node.name);
    return judge(severity ? { ...node, severity } : node, nodeId(node));
  });
  const edges = slow.size || failures.size ? graph.edges.map((edge) => judge(edge, edgeId(edge))) : graph.edges;
  // The same object saves drawing a large map again.
  return edges !== graph.edges || nodes.some((node, index) => node !== graph.nodes[index]) ? { nodes, edges } : graph;
}

function byId<Item>(items: readonly Item[] = [], id: (item: Item) => string): [string, Item][] {
  return items.map((item) => [id(item), item]);
}

export function withoutIsolatedNodes(graph: Graph): Graph {
  const ends = new Set(graph.edges.flatMap(endIds));
  return { ...graph, nodes: graph.nodes.filter((node) => ends.has(nodeId(node))) };
}

/** Return the nodes with some names and all edges between them, with as many direct neighbours as `maxNodes` allows. */
export function selectAround(graph: Graph, names: readonly string[], maxNodes: number): Graph {
  const named = new Set(names.flatMap((name) => graph.nodes.filter((node) => node.name === name)).map(nodeId));
  const neighbours = graph.edges
    .toSorted((first, second) => second.errors - first.errors || second.calls - first.calls)
    .map(endIds)
    .filter((ends) => ends.some((end) => named.has(end)));
  return selectNodes(graph, new Set([...new Set([...named, ...neighbours.flat()])].slice(0, maxNodes)));
}

/** Return some nodes with all calls between them, because a missing arrow says that there is no call. */
export function selectNodes(graph: Graph, ids: ReadonlySet<string>): Graph {
  return {
    nodes: graph.nodes.filter((node) => ids.has(nodeId(node))),
    edges: graph.edges.filter((edge) => endIds(edge).every((id) => ids.has(id))),
  };
}

/**
 * Return the id of the selected item and those of everything connected to it, or null if the map does not contain it.
 */
export function relatedIds(id: string, edges: readonly MapEdge[]): ReadonlySet<string> | null {
  if (!id) return null;
  const edgesAround = edges.filter((edge) => [edgeId(edge), ...endIds(edge)].includes(id));
  if (!edgesAround.length) return null;
  return new Set(edgesAround.flatMap((edge) => [edgeId(edge), ...endIds(edge)]));
}
