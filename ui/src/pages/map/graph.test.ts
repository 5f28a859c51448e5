import { expect, test } from "vitest";

import type { MapEdge, MapNode, ServiceMap } from "../../api/types";
import { relatedIds, withoutIsolatedNodes } from "./graph";

const createEdge = (client: string, server: string, calls: number) =>
  ({ client, client_type: "service", server, server_type: "service", connection: "rpc", calls }) as MapEdge;

const map = {
  nodes: ["a", "b", "c", "d"].map((name) => ({ name, type: "service" }) as MapNode),
  edges: [createEdge("a", "b", 3), createEdge("a", "c", 9), createEdge("c", "d", 1)],
} as ServiceMap;

test("related items are the edges and neighbours of a node, or the ends of an edge", () => {
  expect([...relatedIds("service:c", map.edges)!].sort()).toEqual([
    "service:a",
    "service:a>service:c/rpc",
    "service:c",
    "service:c>service:d/rpc",
    "service:d",
  ]);
  expect(relatedIds("service:a>service:b/rpc", map.edges)).toEqual(
    new Set(["service:a>service:b/rpc", "service:a", "service:b"]),
  );
  expect(relatedIds("", map.edges)).toBeNull();
});

test("nodes without edges can be removed", () => {
  expect(withoutIsolatedNodes({ ...map, edges: [createEdge("a", "b", 3)] }).nodes.map((node) => node.name)).toEqual([
    "a",
    "b",
  ]);
});
