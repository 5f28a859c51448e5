import { expect, test, vi } from "vitest";

import { ApiError } from "./client";
import { withError } from "./query";

vi.mock("../state/location", () => ({})); // there is no window.location in this test

const error = new ApiError(504, "took too long");

test("an error keeps the data of the same request", () => {
  expect(withError({ key: "cart", data: 7 }, "cart", error)).toEqual({ key: "cart", data: 7, error });
});

test("an error drops the data of a different request", () => {
  expect(withError({ key: "cart", data: 7 }, "payment", error)).toEqual({ key: "payment", error });
});
