import { expect, test } from "vitest";

import { parseGauge } from "./gauge";

test.each([
  [String.raw`(spanhouse_analyze{measure="sum(duration)", q="a = \"b}\""})`, { measure: "sum(duration)", q: 'a = "b}"' }],
  [`spanhouse_analyze{q='a = "b"', group_by=\`c\`}`, { measure: "count", q: 'a = "b"', group_by: "c" }],
  ['spanhouse_analyze{q="a"} / spanhouse_analyze{q="b"}', undefined],
  [String.raw`spanhouse_analyze{q="\x41"}`, undefined],
  ["up", undefined],
])("the analysis of %s", (query, expected) => {
  expect(parseGauge(query)).toEqual(expected);
});
