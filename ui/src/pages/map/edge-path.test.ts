import { expect, test } from "vitest";

import { edgeLabelPosition, edgePath } from "./edge-path";

const points = [
  { x: 0, y: 0 },
  { x: 100, y: 40 },
  { x: 200, y: 40 },
  { x: 300, y: 0 },
];

test("an edge is curved between columns and straight within them", () => {
  expect(edgePath(points)).toBe("M0,0C50,0 50,40 100,40L200,40C250,40 250,0 300,0");
});

test("the label is near the start or the end of the first curve", () => {
  expect(edgeLabelPosition(points, false)).toEqual({ x: 65, y: expect.closeTo(28.73) });
  expect(edgeLabelPosition(points, true)).toEqual({ x: 35, y: expect.closeTo(11.27) });
});
