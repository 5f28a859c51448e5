import { expect, test } from "vitest";

import { adjustTimeWindow, formatTimeWindow, parseTimeWindow, positionInWindow } from "./time-window";

test("the URL contains a part of the trace, and nothing for the whole trace", () => {
  expect(parseTimeWindow("20-50", 100)).toEqual({ start: 20, end: 50 });
  expect(formatTimeWindow({ start: 20.5, end: 49.5 }, 100)).toBe("20-50");
  expect(formatTimeWindow({ start: 0, end: 100 }, 100)).toBe("");
});

test("invalid values show the whole trace", () => {
  expect(["", "x", "50-20", "200-300"].map((text) => parseTimeWindow(text, 100))).toEqual(
    Array(4).fill({ start: 0, end: 100 }),
  );
  expect(parseTimeWindow("", 0)).toEqual({ start: 0, end: 1 });
});

test("zooming and moving stays inside the trace", () => {
  const timeWindow = { start: 2000, end: 6000 };
  expect(adjustTimeWindow(timeWindow, 10_000, { factor: 0.5 })).toEqual({ start: 3000, end: 5000 });
  expect(adjustTimeWindow(timeWindow, 10_000, { factor: 4 })).toEqual({ start: 0, end: 10_000 });
  expect(adjustTimeWindow(timeWindow, 10_000, { shift: 0.25 })).toEqual({ start: 3000, end: 7000 });
  expect(adjustTimeWindow(timeWindow, 10_000, { shift: -1 })).toEqual({ start: 0, end: 4000 });
});

test("the position of a span is relative and cut off at the edges", () => {
  const timeWindow = { start: 100, end: 200 };
  expect(positionInWindow(125, 150, timeWindow)).toEqual({ left: 0.25, width: 0.25 });
  expect(positionInWindow(50, 300, timeWindow)).toEqual({ left: 0, width: 1 });
  expect([positionInWindow(0, 99, timeWindow), positionInWindow(201, 300, timeWindow)]).toEqual([null, null]);
});
