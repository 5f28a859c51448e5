/** The nodes and edges of the map, and the ids that identify them in the URL. */
import type { MapEdge, MapNode, NodeType, ServiceMap } from "../../api/types";
import { type Layout, computeLayout } from "./layout";
import { nodeWidth } from "./node-label";

export const createNodeId = (type: NodeType, name: string) => `${type}:${name}`;
export const nodeId = (node: MapNode) => createNodeId(node.type, node.name);
export const clientId = (edge: MapEdge) => createNodeId(edge.client_type, edge.client);
export const serverId = (edge: MapEdge) => createNodeId(edge.server_type, edge.server);
export const edgeId = (edge: MapEdge) => `${clientId(edge)}>${serverId(edge)}/${edge.connection}`;

export interface Graph {
  nodes: readonly MapNode[];
  edges: readonly MapEdge[];
}

export function withoutIsolatedNodes(map: ServiceMap): ServiceMap {
  const ends = new Set(map.edges.flatMap((edge) => [clientId(edge), serverId(edge)]));
  return { ...map, nodes: map.nodes.filter((node) => ends.has(nodeId(node))) };
}

/** Return the nodes with some names and all edges between them, with as many direct neighbours as `maxNodes` allows. */
export function selectAround(map: Graph, names: readonly string[], maxNodes: number): Graph {
  const named = new Set(names.flatMap((name) => map.nodes.filter((node) => node.name === name)).map(nodeId));
  const neighbours = map.edges
    .toSorted((first, second) => second.errors - first.errors || second.calls - first.calls)
    .map((edge) => [clientId(edge), serverId(edge)])
    .filter((ends) => ends.some((end) => named.has(end)));
  return subgraph(map, new Set([...new Set([...named, ...neighbours.flat()])].slice(0, maxNodes)));
}

export function layoutGraph({ nodes, edges }: Graph): Layout {
  const widths = new Map(nodes.map((node) => [nodeId(node), nodeWidth(node.name)]));
  const links = edges.map((edge) => ({ id: edgeId(edge), from: clientId(edge), to: serverId(edge) }));
  return computeLayout([...widths.keys()], links, (id) => widths.get(id)!);
}

function subgraph(map: Graph, nodeIds: ReadonlySet<string>): Graph {
  return {
    nodes: map.nodes.filter((node) => nodeIds.has(nodeId(node))),
    edges: map.edges.filter((edge) => nodeIds.has(clientId(edge)) && nodeIds.has(serverId(edge))),
  };
}

/**
 * Return the id of the selected item and those of everything connected to it, or null if the map does not contain it.
 */
export function relatedIds(id: string, edges: readonly MapEdge[]): ReadonlySet<string> | null {
  if (!id) return null;
  const edgesAround = edges.filter((edge) => [edgeId(edge), clientId(edge), serverId(edge)].includes(id));
  if (!edgesAround.length) return null;
  return new Set(edgesAround.flatMap((edge) => [edgeId(edge), clientId(edge), serverId(edge)]));
}
