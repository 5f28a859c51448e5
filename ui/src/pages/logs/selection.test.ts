import { expect, test, vi } from "vitest";

import { extractValues, withValues } from "../../filter/values";

vi.mock("../../state/location", () => ({}));

test("a facet finds its values, and leaves other conditions alone", () => {
  const filter = 'timeout and service in ("a, b", "c\\"") and service.version = "1" and severity >= warn';
  expect(extractValues(filter, "service").literals).toEqual(['"a, b"', '"c\\""']);
  expect(extractValues(filter, "severity").literals).toEqual([]);
  expect(withValues(filter, "service", ['"d"'])).toBe('timeout and service.version = "1" and severity >= warn and service = "d"');
  expect(withValues("a = 1 or b = 2", "a", ["3", "4"])).toBe("(a = 1 or b = 2) and a in (3, 4)");
  expect(withValues('"GET /a', "a", ["1"])).toBe('"\\"GET /a" and a = 1');
  expect(withValues("severity = error", "severity", [])).toBe("");
});

test("a facet reads values in other spellings, and keeps the meaning of not", () => {
  expect(extractValues("a && service IN (cart, 'b and c')", "service").literals).toEqual(['"cart"', '"b and c"']);
  expect(extractValues("severity=ERROR", "severity").literals).toEqual(["error"]);
  expect(extractValues("service=web-*", "service").literals).toEqual([]);
  expect(withValues("a || b", "n", ["1"])).toBe("(a || b) and n = 1");
  expect(withValues("n = 1 and not found", "n", [])).toBe("not (found)");
  expect(withValues("not found", "n", ["1"])).toBe("not found and n = 1");
});
