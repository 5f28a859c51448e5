import { expect, test } from "vitest";

import { contextAt, insertWord } from "./cursor-context";

/** Parse a filter in which | marks the cursor. */
function contextOf(filterWithCaret: string) {
  const caret = filterWithCaret.indexOf("|");
  const { expected, name, prefix } = contextAt(filterWithCaret.replace("|", ""), caret);
  return [expected, name, prefix];
}

test("a condition consists of a name, an operator and a value", () => {
  expect(contextOf("|")).toEqual(["name", "", ""]);
  expect(contextOf("http.re|")).toEqual(["name", "", "http.re"]);
  expect(contextOf("service |")).toEqual(["operator", "service", ""]);
  expect(contextOf("service =|")).toEqual(["value", "service", ""]);
  expect(contextOf('service = "ca|')).toEqual(["value", "service", '"ca']);
  expect(contextOf('service = "cart"|')).toEqual(["conjunction", "service", ""]);
  expect(contextOf("kind = server a|")).toEqual(["conjunction", "kind", "a"]);
  expect(contextOf("http.route exists |")).toEqual(["conjunction", "http.route", ""]);
  expect(contextOf("kind = server and not |")).toEqual(["name", "", ""]);
});

test("strings can contain keywords", () => {
  expect(contextOf('operation = "a and (b" and |')).toEqual(["name", "", ""]);
  expect(contextOf('span."order id" = |')).toEqual(["value", 'span."order id"', ""]);
  expect(contextOf('operation = "say \\"x|')).toEqual(["value", "operation", '"say \\"x']);
});

test("durations can contain a space, and attributes can belong to events", () => {
  expect(contextOf("duration > 10 ms |")[0]).toBe("conjunction");
  expect(contextOf("duration > 1.5 min and |")[0]).toBe("name");
  expect(contextOf('event."order id" = |')).toEqual(["value", 'event."order id"', ""]);
});

test("lists contain values, braces contain conditions", () => {
  expect(contextOf('service in ("a", |')).toEqual(["value", "service", ""]);
  expect(contextOf('service in ("a" |')[0]).toBeUndefined();
  expect(contextOf('service in ("a") |')[0]).toBe("conjunction");
  expect(contextOf("{kind = server} |")[0]).toBe("conjunction");
  expect(contextOf("{kind = server} >> {|")[0]).toBe("name");
  expect(contextOf("(kind = server or |")[0]).toBe("name");
});

test("a suggestion replaces the word at the cursor", () => {
  expect(insertWord("serv", contextAt("serv", 4), "service")).toEqual(["service ", 8]);
  expect(insertWord("service =", contextAt("service =", 9), '"cart"')).toEqual(['service = "cart" ', 17]);
  const filter = 'kind = cl and service = "a"';
  expect(insertWord(filter, contextAt(filter, 8), "client")).toEqual(['kind = client and service = "a"', 14]);
  expect(insertWord("(", contextAt("(", 1), "kind")).toEqual(["(kind ", 6]);
});
