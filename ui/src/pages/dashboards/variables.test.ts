import { expect, test } from "vitest";

import { ALL, expandNames, expandQuery, expandText, expandUrl } from "./variables";

const VALUES = new Map(Object.entries({ host: ['a.b"\\$&'], any: [ALL], window: ["5m"], two: ["a.b", "c"] }));

test.each([
  ['up{host="$host"}', String.raw`up{host="a.b\"\\$&"}`],
  ['up{host =~ "${host}:.*"}', String.raw`up{host =~ "a\\.b\"\\\\\\$&:.*"}`],
  ["up{host=`$window\\`, b='$window'}", String.raw`up{host="5m\\", b='5m'}`],
  ['up{a="$any", b!="x.$any", c=~"$any"}', String.raw`up{a=~".*", b!~"^x\\..*$", c=~".*"}`],
  ['service = "$any" and retries >= 1', 'service =~ ".*" and retries >= 1'],
  ["service = $host", String.raw`service = "a.b\"\\$&"`],
  ["# don't\nup{host=\"$host\"} # it's", `# don't\n${String.raw`up{host="a.b\"\\$&"}`} # it's`],
  ['up{a="$two", b=~"$two:.*"}', String.raw`up{a=~"^(?:a\\.b|c)$", b=~"(?:a\\.b|c):.*"}`],
  ["sum by ($two) (up)", "sum by (a.b, c) (up)"],
  ["rate(up[$window]) != $windows", "rate(up[5m]) != $windows"],
  ['label_replace(up, "a", "$1", "b", "(.*)$")', 'label_replace(up, "a", "$1", "b", "(.*)$")'],
])("values are escaped for their place in %s", (query, expanded) => {
  expect(expandQuery(query, VALUES)).toBe(expanded);
});

test("values in a URL are encoded", () => {
  expect(expandUrl("/traces?q=$host&service=$any", VALUES)).toBe("/traces?q=a.b%22%5C%24%26&service=");
});

test("a name stands for one name for each value", () => {
  expect(expandNames("$two/$window/$two", VALUES)).toEqual(["a.b/5m/a.b", "c/5m/c"]);
  expect(expandNames("$any", VALUES)).toEqual([]);
});

test("text gets values as they are", () => {
  expect(expandText("$host on $any for $5", VALUES)).toBe('a.b"\\$& on All for $5');
});

test("a raw value is a regular expression in a string, and syntax outside", () => {
  const values = new Map(Object.entries({ path: ['\\d+|"'], matcher: ['job="a"'] }));
  const expanded = expandQuery('x{path=~"${path:raw}", ${matcher:raw}}', values);
  expect(expanded).toBe(String.raw`x{path=~"\\d+|\"", job="a"}`);
});
