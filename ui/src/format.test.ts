import { expect, test } from "vitest";

import {
  describeUnit,
  formatBytes,
  formatCount,
  formatDuration,
  formatTime,
  displayName,
  metricFormat,
  formatExactPercent,
  formatFactor,
  formatPercent,
  formatRate,
  shortenStatement,
} from "./format";
import SHORTENED from "./shortened-statements.json";

test("durations have three digits and a suitable unit", () => {
  expect([null, 0, 950, 1_500, 12_340_000, 1_000_000_000, 90_000_000_000].map(formatDuration)).toEqual([
    "–",
    "0 ns",
    "950 ns",
    "1.50 µs",
    "12.3 ms",
    "1 s",
    "1 min 30 s",
  ]);
});

test("long durations have at most two units, and are rounded across their limits", () => {
  const format = (seconds: number) => formatDuration(seconds * 1e9);
  expect([59.4, 59.97, 250, 599.7, 3590, 7500, 90_000].map(format).join(", ")).toBe(
    "59.4 s, 1 min, 4 min 10 s, 10 min, 1 h, 2 h 5 min, 25 h",
  );
});

test("factors and small rates are short", () => {
  expect([5.906, 9.97, 344.2].map(formatFactor)).toEqual(["5.9×", "10×", "344×"]);
  expect([0, 0.00027, 0.25].map(formatRate)).toEqual(["0/s", "<0.01/s", "0.25/s"]);
});

test("large numbers are abbreviated", () => {
  expect([7, 0.25, 999, 1000, 12_345, 9_876_543].map(formatCount)).toEqual([
    "7",
    "0.25",
    "999",
    "1 k",
    "12.3 k",
    "9.88 M",
  ]);
  expect([2e12, 3e15].map(formatBytes)).toEqual(["2 TB", "3 PB"]);
});

test("negative values have a minus sign", () => {
  expect([-1_500, -90_000_000_000].map(formatDuration)).toEqual(["−1.50 µs", "−1 min 30 s"]);
  expect([-0.25, -12_345].map(formatCount)).toEqual(["−0.25", "−12.3 k"]);
  expect([-500, 500, -2_500_000].map(formatBytes)).toEqual(["−500 B", "500 B", "−2.50 MB"]);
});

test("metric values are formatted by their unit", () => {
  const format = (unit: string, value: number) => [metricFormat(unit).format(value), metricFormat(unit).suffix];
  expect(format("s", 0.0123)).toEqual(["12.3 ms", ""]);
  expect(format("By/s", 2_500_000)).toEqual(["2.50 MB/s", ""]);
  expect(format("{request}/s", 3)).toEqual(["3/s", ""]);
  expect(format("1", 0.5)).toEqual(["0.50", ""]);
  expect(format("Cel", 21)).toEqual(["21", "Cel"]);
});

test("units are written in words", () => {
  expect(["By/s", "{thread}", "1", "ms", "furlong"].map(describeUnit).join()).toBe("bytes/s,thread,,milliseconds,furlong");
});

test("a small share is not shown as zero", () => {
  expect([0, 0.0001, 0.0123, 1].map(formatPercent)).toEqual(["0%", "<0.1%", "1.23%", "100%"]);
  expect([0, 0.0001, -0.0002].map(formatExactPercent)).toEqual(["0%", "0.010%", "−0.020%"]);
});

test("times use 24 hours and include the date unless it is today", () => {
  const format = (date: Date) => formatTime(`${date.getTime()}000000`);
  const today = new Date();
  today.setHours(21, 7, 12, 0);
  expect(format(today)).toBe("21:07:12");
  expect(format(new Date(2020, 11, 17, 0, 7, 12))).toMatch(/17.*2020.* 00:07:12$/);
});

test("control characters and blank names are visible", () => {
  expect(["cart", "mail\0", "\x1b[31m", "a\x7f", "決済 サービス"].map(displayName)).toEqual([
    "cart",
    "mail␀",
    "␛[31m",
    "a␡",
    "決済 サービス",
  ]);
  expect(["", " ", "\0", "\u200b\u200f", "\u00a0\n"].map(displayName)).toEqual(Array(5).fill("(no name)"));
});

// The tests of the server read the same examples.
test.each(SHORTENED)("%s is shortened to %s", (statement, shortened) => {
  expect(shortenStatement(statement)).toBe(shortened);
});
