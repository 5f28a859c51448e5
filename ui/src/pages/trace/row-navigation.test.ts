import { expect, test } from "vitest";

import { buildTrace } from "./test-traces";
import { navigateRows } from "./row-navigation";
import { visibleSpans } from "./visible-spans";

const trace = buildTrace(["a", "", 0, 100], ["b", "a", 10, 50], ["c", "b", 20, 30], ["d", "a", 60, 70]);
const navigate = (action: Parameters<typeof navigateRows>[0], selected: number, collapsedSpans = new Set<number>()) =>
  navigateRows(
    action,
    trace,
    { rows: visibleSpans(trace, collapsedSpans), collapsedSpans, collapsedGroups: new Map() },
    selected,
  );

test("up and down move between rows and stop at the ends", () => {
  expect(
    [navigate("next", -1), navigate("next", 0), navigate("next", 3), navigate("previous", 0)].map(
      (result) => result.selected,
    ),
  ).toEqual([0, 1, 3, 0]);
  expect(navigate("next", 1, new Set([1]))).toEqual({ selected: 3 });
  expect(
    [navigate("first", 2), navigate("last", 0), navigate("page down", 0)].map((result) => result.selected),
  ).toEqual([0, 3, 3]);
});

test("right expands, then moves to the first child; left collapses, then moves to the parent", () => {
  expect(navigate("expand", 1, new Set([1]))).toEqual({ selected: 1, toggle: 1 });
  expect(navigate("expand", 1)).toEqual({ selected: 2 });
  expect(navigate("expand", 2)).toEqual({ selected: 2 });
  expect(navigate("collapse", 1)).toEqual({ selected: 1, toggle: 1 });
  expect(navigate("collapse", 2)).toEqual({ selected: 1 });
  expect(navigate("collapse", 0, new Set([0]))).toEqual({ selected: 0 });
});
