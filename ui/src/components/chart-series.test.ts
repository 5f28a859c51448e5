import { expect, test } from "vitest";

import { ERROR_COLOUR, currentValue, inDrawingOrder, styleSeries } from "./chart-series";
import { serviceColour } from "./service-colour";

const services = (count: number) =>
  Array.from({ length: count }, (_, index) => `service-${index}`).map((name, index) => ({
    name,
    values: [index],
    colour: serviceColour(name),
  }));

test("lines that want the same colour get different ones, whatever their order", () => {
  const lines = services(13).slice(5);
  const styled = styleSeries(lines);
  const wanted = new Set(lines.map(({ colour }) => colour));

  expect(wanted.size).toBeLessThan(8);
  expect(new Set(styled.map(({ colour }) => colour)).size).toBe(8);
  expect(styled.filter(({ colour }, index) => colour === lines[index]?.colour)).toHaveLength(wanted.size);
  expect(styleSeries(lines.toReversed()).toReversed()).toEqual(styled);
});

test("eight services have only one shade of blue and one of purple, and none is grey", () => {
  const styled = styleSeries(services(8).map((line) => ({ ...line, service: line.name })));
  const count = (...numbers: number[]) =>
    styled.filter(({ colour }) => numbers.some((number) => colour === `var(--c${number})`)).length;

  expect(new Set(styled.map(({ colour }) => colour)).size).toBe(8);
  expect([count(1, 5, 7), count(2, 6, 16)]).toEqual([1, 1]);
  expect(styled.filter(({ isMuted }) => isMuted)).toEqual([]);
});

test("the lowest lines are grey if there are more lines than colours", () => {
  const grey = styleSeries(services(10)).filter(({ isMuted }) => isMuted);

  expect(grey.map(({ name }) => name)).toEqual(["service-0", "service-1"]);
});

test("errors are drawn above all other lines, and grey lines below", () => {
  const errors = { name: "errors", values: [1], colour: ERROR_COLOUR };
  const lines = styleSeries([errors, { name: "4xx", values: [1] }, { name: "calm", values: [1], isMuted: true }]);

  expect(inDrawingOrder(lines).map(({ name }) => name)).toEqual(["calm", "4xx", "errors"]);
});

test("the current value is that of the last complete step, and a line that has ended has none", () => {
  const chart = { title: "", format: String, times: [], series: [], coverage: [1, 1, 1, 0.3] };
  const value = (values: (number | null)[], isCount = false) => currentValue({ name: "", values }, { ...chart, isCount });

  expect(value([1, 2, 3, 9])).toBe(3);
  expect(value([null, null, null, 9])).toBe(9);
  expect(value([1, null, null, null])).toBeNull();
  expect(value([1, null, 3, 9], true)).toBe(13);
});
