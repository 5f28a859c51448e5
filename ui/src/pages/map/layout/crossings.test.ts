import { expect, test } from "vitest";

import { countCrossings, reduceCrossings } from "./crossings";

test("crossing arcs are counted", () => {
  expect(
    countCrossings(
      [
        [0, 1],
        [2, 3],
      ],
      [[3], [2], [], []],
      [0, 1, 0, 1],
    ),
  ).toBe(1);
  expect(
    countCrossings(
      [
        [0, 1],
        [2, 3],
      ],
      [[2, 3], [2, 3], [], []],
      [0, 1, 0, 1],
    ),
  ).toBe(1);
});

test("sorting removes all crossings if possible", () => {
  const next = [[5], [4], [3], [], [], []];
  const before = [[], [], [], [2], [1], [0]];
  expect(
    reduceCrossings(
      [
        [0, 1, 2],
        [3, 4, 5],
      ],
      before,
      next,
    ),
  ).toEqual([
    [0, 1, 2],
    [5, 4, 3],
  ]);
});
