import { expect, test } from "vitest";

import type { MapEdge, MapNode } from "../../api/types";
import { selectOverview } from "./overview";

const frame = { width: 1200, height: 600 };

/** Pairs of services. Later pairs have more calls, and the first one fails. */
function createPairs(count: number) {
  const edges = Array.from({ length: count }, (_, index) => {
    const ends = { client: `a${index}`, client_type: "service", server: `b${index}`, server_type: "service" };
    return { ...ends, connection: "rpc", calls: index + 1, errors: +!index, error_ratio: +!index } as MapEdge;
  });
  const nodes = edges.flatMap(({ client, server }) => [client, server]).map((name) => ({ name, type: "service" }));
  return { nodes: nodes as MapNode[], edges };
}

test("small maps are not reduced", () => {
  const map = createPairs(30);
  expect(selectOverview(map, frame)).toBe(map);
});

test("a large map keeps failing edges, and the busiest ones that fit", () => {
  const { nodes, edges } = selectOverview(createPairs(100), frame);
  expect(edges.slice(0, 3).map((edge) => edge.calls)).toEqual([1, 100, 99]);
  expect([edges.length, nodes.length]).toEqual([16, 32]);
});
