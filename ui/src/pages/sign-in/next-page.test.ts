import { expect, test } from "vitest";

import { nextPage } from "./next-page";

const ORIGIN = "https://traces.test";

test("a page keeps its parameters", () => {
  expect(nextPage("/traces?q=a%20%3D%201&tenant=shop", ORIGIN)).toBe("/traces?q=a%20%3D%201&tenant=shop");
});

test.each([
  "",
  "https://other.test/map",
  "//other.test",
  "/\\other.test",
  "/.//other.test",
  "/\t/other.test",
  "javascript:alert(1)",
  `blob:${ORIGIN}/id`,
  "http://",
  "/sign-in/provider",
  "/api/v1/services",
])("anything else leads to the first page: %j", (next) => {
  expect(nextPage(next, ORIGIN)).toBe("/");
});
