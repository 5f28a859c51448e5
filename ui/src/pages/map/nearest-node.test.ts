import { expect, test } from "vitest";

import { arrowDirection, findNearestNode } from "./nearest-node";

const nodes = new Map([
  ["a", { x: 0, y: 0 }],
  ["b", { x: 300, y: 40 }],
  ["c", { x: 600, y: 0 }],
  ["d", { x: 0, y: 60 }],
]);

test("arrow keys select the nearest node in their direction", () => {
  const from = (id: string, key: string) => findNearestNode(nodes, nodes.get(id), arrowDirection(key)!);
  expect([from("a", "ArrowRight"), from("b", "ArrowRight"), from("a", "ArrowDown")]).toEqual(["b", "c", "d"]);
  expect(from("a", "ArrowLeft")).toBeUndefined();
});

test("the first arrow key selects the top left node", () => {
  expect(findNearestNode(nodes, undefined, arrowDirection("ArrowDown")!)).toBe("a");
});
