import { expect, test } from "vitest";

import { fitView, landPath } from "./projection";

const transform = { scale: [1, 1], translate: [0, 0] };
const pathOf = (arcs: number[][][], ring: number[]) =>
  landPath({ arcs, transform, objects: { land: { geometries: [{ arcs: [[ring]] }] } } });

test("a single location is in the middle of the smallest view", () => {
  expect(fitView([{ latitude: 50, longitude: 10 }])).toEqual({ x: -25, y: -64, width: 70, height: 28 });
});

test("the view contains the ends of the world", () => {
  const { x, y, width, height } = fitView([
    { latitude: 90, longitude: -180 },
    { latitude: -90, longitude: 180 },
  ]);
  expect([x < -180, y < -90, x + width > 180, y + height > 90]).toEqual([true, true, true, true]);
});

test("an outline continues beyond the 180th meridian", () => {
  const arc = [[170, 10], [-340, 0], [340, 5]];
  expect(pathOf([arc], [0])).toBe("M170.00 -10.00L190.00 -10.00L170.00 -15.00Z");
  expect(pathOf([arc], [-1])).toBe("M170.00 -15.00L190.00 -10.00L170.00 -10.00Z");
});
