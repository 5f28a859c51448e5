import { expect, test } from "vitest";

import { attributesBeside, visibleText } from "./text";

test("the pairs of a message are not repeated beside it", () => {
  expect(attributesBeside('msg="too slow" took=20ms tries=3', { msg: "too slow", took: "20ms", tries: 3 })).toEqual([]);
});

test.each(["id=12", "pid=1", "failed\n id=1"])("the attribute id=1 is shown beside %j", (message) => {
  expect(attributesBeside(message, { id: 1 })).toEqual([["id", 1]]);
});

test("escape sequences and changes of direction become visible", () => {
  expect(visibleText("\x1b[2Ja\rb\0\x9b\u202egpj.exe")).toBe("\\u001b[2Ja\\u000db\\u0000\\u009b\\u202egpj.exe");
});

test("lines, tabs and all scripts stay", () => {
  expect(visibleText("a\r\n\tשלום 订单 <b>\n")).toBe("a\n\tשלום 订单 <b>\n");
});
