import { expect, test } from "vitest";

import { comparisonRange } from "./comparison-range";

test("the previous period is the default", () => {
  expect(comparisonRange({ from: "now-1h" }, "")).toEqual({});
});

test("live and fixed ranges are moved back by a day or a week", () => {
  expect(comparisonRange({ from: "now-1h" }, "1d")).toEqual({ base_from: "now-90000s", base_to: "now-86400s" });
  expect(comparisonRange({ from: "1795172040097000001", to: "1795172041097000001" }, "1w")).toEqual({
    base_from: "1794567240097000001",
    base_to: "1794567241097000001",
  });
});

test("the comparison range has the same length", () => {
  expect(comparisonRange({ from: "now-1h30m" }, "1d")).toEqual({ base_from: "now-91800s", base_to: "now-86400s" });
});

test("the comparison range ends before the selected one starts", () => {
  expect(comparisonRange({ from: "now-7d" }, "1d")).toEqual({ base_from: "now-1209600s", base_to: "now-604800s" });
});
