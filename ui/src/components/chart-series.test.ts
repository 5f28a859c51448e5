import { expect, test } from "vitest";

import { styleSeries } from "./chart-series";
import { areSimilar, serviceColour } from "./service-colour";

const lines = (names: string[]) => names.map((name) => ({ name, values: [], colour: serviceColour(name) }));

test("lines with similar colours have different dashes, whatever their order", () => {
  const names = Array.from({ length: 24 }, (_, index) => `service-${index}`);
  const styled = styleSeries(lines(names));
  const similar = styled.flatMap((a, index) =>
    styled.slice(0, index).flatMap((b) => (areSimilar(a.colour, b.colour) ? [[a, b] as const] : [])),
  );

  expect(similar.length).toBeGreaterThan(0);
  expect(similar.filter(([a, b]) => a.dash === b.dash)).toEqual([]);
  expect(styleSeries(lines(names.toReversed())).toReversed()).toEqual(styled);
});

test("a line keeps its style when it is shown alone", () => {
  const ninth = styleSeries([..."abcdefghi"].map((name) => ({ name, values: [] }))).slice(8);

  expect(ninth[0]?.dash).not.toEqual([]);
  expect(styleSeries(ninth)).toEqual(ninth);
});
