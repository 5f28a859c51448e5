import { expect, test } from "vitest";

import { formatMatchers, labelMatchers, parseMatchers } from "./matchers";

test.each([
  ['{service="cart", severity=~"error|critical"}', 'service="cart", severity=~"error|critical"'],
  [" service = cart , env!=test,", 'service="cart", env!="test"'],
  [String.raw`{ host!~"db-\d{2},x" }`, String.raw`host!~"db-\\d{2},x"`],
  ['"my label"=""', '"my label"=""'],
])("%s is parsed", (text, formatted) => {
  expect(formatMatchers(parseMatchers(text)!)).toBe(formatted);
});

test.each(["", "{}", "cart", 'a="b', 'a="b" c="d"', "a='b'"])("%j is rejected", (text) => {
  expect(parseMatchers(text)).toBeUndefined();
});

test("labels keep quotes, backslashes and line breaks", () => {
  const value = 'a "b", \\n\n}';
  expect(parseMatchers(labelMatchers({ path: value }))).toEqual([
    { name: "path", value, isRegex: false, isEqual: true },
  ]);
});
