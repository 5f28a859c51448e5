import { expect, test } from "vitest";

import { resolveOverlaps } from "./vertical-positions";

const targets = (...positions: number[]) => positions.map((position) => ({ position, weight: 1 }));

test("positions without conflicts are kept", () => {
  expect(resolveOverlaps(targets(0, 50, 90), [0, 10, 10])).toEqual([0, 50, 90]);
});

test("equal targets are spread evenly", () => {
  expect(resolveOverlaps(targets(20, 20, 20), [0, 10, 10])).toEqual([10, 20, 30]);
});

test("heavier items move less", () => {
  expect(
    resolveOverlaps(
      [
        { position: 0, weight: 3 },
        { position: 0, weight: 1 },
      ],
      [0, 8],
    ),
  ).toEqual([-2, 6]);
});
