import { expect, test } from "vitest";

import type { Graph, GraphEdge, GraphNode } from "./graph";
import { selectFitting, selectOverview } from "./overview";

const frame = { width: 1200, height: 600 };

function call(client: string, server: string, fields: Partial<GraphEdge> = {}): GraphEdge {
  const ends = { client, client_type: "service", server, server_type: "service", connection: "rpc" };
  return { ...ends, calls: 1, errors: 0, error_ratio: 0, exemplars: ["1", "2"], ...fields } as GraphEdge;
}

/** Add pairs of services to some edges. Later pairs have more calls. */
function createMap(pairs: number, ...others: GraphEdge[]): Graph {
  const edges = [...Array.from({ length: pairs }, (_, index) => call(`a${index}`, `b${index}`, { calls: index + 1 })), ...others];
  const names = new Set(edges.flatMap(({ client, server }) => [client, server]));
  return { nodes: [...names].map((name) => ({ name, type: "service", requests: 0, errors: 0 }) as GraphNode), edges };
}

const servers = (map: Graph, centre: string[] = []) => selectOverview(map, frame, centre).edges.map((edge) => edge.server);

test("small maps are not reduced", () => {
  const map = createMap(30);
  expect(selectOverview(map, frame)).toBe(map);
});

test("a large map keeps failing and slower calls, those around them, and the busiest ones that fit", () => {
  const slowdown = { before_ns: 1, after_ns: 9, last_minutes: false };
  const problems = [call("x", "slow", { slowdown }), call("y", "down", { errors: 1, error_ratio: 1, failing: true })];
  const shown = servers(createMap(100, call("down", "next"), ...problems));
  expect(shown).toEqual(expect.arrayContaining(["down", "slow", "next", "b99", "b98"]));
  expect(shown.length).toBeLessThan(30);
});

test("of many failing nodes, those with the most failed requests are shown", () => {
  const map = createMap(100);
  const nodes = map.nodes.map((node) => ({ ...node, failing: true, requests: 3, errors: 3 }));
  const hub = { ...nodes[0]!, name: "hub", requests: 1000, errors: 600 };
  expect(selectOverview({ ...map, nodes: [...nodes, hub] }, frame).nodes).toContain(hub);
});

test("a map that does not fit is reduced to its problems and the busiest calls, however few nodes it has", () => {
  const [small, card] = [createMap(3), { width: 600, height: 300 }];
  const large = createMap(25, call("y", "down", { errors: 1, error_ratio: 1, failing: true }));
  expect(selectFitting(small, card)).toBe(small);
  const shown = selectFitting(large, card).edges.map((edge) => edge.server);
  expect(shown).toEqual(expect.arrayContaining(["down", "b24"]));
  expect(shown.length).toBeLessThan(20);
});

test("a map that shows all nodes also shows all calls", () => {
  const names = ["a", "b", "c"];
  const edges = names.flatMap((client) => names.map((server) => call(client, server)));
  const nodes = names.map((name) => ({ ...createMap(1).nodes[0]!, name }));
  expect(selectFitting({ nodes, edges }, { width: 1200, height: 120 }).edges).toHaveLength(9);
});

test("a part of a map has each call between its nodes", () => {
  const callers = ["a0", "a1", "a2", "a3", "a4"];
  const map = createMap(20, ...callers.map((client) => call(client, "redis", { calls: 0.5 })), call("a0", "a1", { calls: 0.1 }));
  const nodes = map.nodes.map((node) => ({ ...node, failing: [...callers, "redis"].includes(node.name) }));
  const part = selectFitting({ ...map, nodes }, { width: 600, height: 200 });
  const isDrawn = (name: string) => part.nodes.some((node) => node.name === name);
  expect(part.nodes.length).toBeLessThan(nodes.length);
  expect(part.edges).toEqual(map.edges.filter(({ client, server }) => isDrawn(client) && isDrawn(server)));
});

test("of many nodes without calls, the failing ones come first", () => {
  const { nodes } = createMap(100);
  const failing = { ...nodes[0]!, name: "down", failing: true };
  const shown = selectFitting({ nodes: [...nodes, failing], edges: [] }, frame).nodes;
  expect(shown[0]).toBe(failing);
  expect(shown.length).toBeLessThan(20);
});

test("the calls of one batch trace do not displace steady traffic", () => {
  expect(servers(createMap(100, call("b99", "row", { calls: 5000, exemplars: ["1"] })))).not.toContain("row");
});

test("a selected node is included however quiet it is", () => {
  expect(servers(createMap(100), ["service:b0"])).toContain("b0");
});
