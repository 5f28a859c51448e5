import { expect, test } from "vitest";

import vectors from "../../../docs/reference/duration-vectors.json";
import { parseDuration, parseInstant } from "./instant";

const NOW = Date.parse("2026-01-31T12:00:00Z");
const NOON = BigInt(NOW) * 1_000_000n;

test("instants have the same formats as in the API", () => {
  const dates = ["2026-01-31T13:00:00.5+01:00", "2026-01-31T13:00:00 01:00", "2026-01-31 12:00:00Z"];
  const written = [
    "now",
    "now-1h30m",
    ...dates,
    "1769860800",
    "1769860800.5",
    "now+1h",
    "1769860800000",
    "1769860800000000001",
  ];
  expect(written.map((text) => parseInstant(text, NOW))).toEqual([
    NOON,
    NOON - 5_400_000_000_000n,
    NOON + 500_000_000n,
    NOON,
    NOON,
    NOON,
    NOON + 500_000_000n,
    NOON + 3_600_000_000_000n,
    NOON,
    NOON + 1n,
  ]);
});

test("invalid instants are undefined", () => {
  const written = ["", "yesterday", "now-", "now-2x", "now-1000000h", "99999999999999999999", "1969-01-01T00:00:00Z"];
  expect(written.map((text) => parseInstant(text, NOW))).toEqual(written.map(() => undefined));
});

test.each(Object.entries(vectors.seconds))("the duration %j has %d seconds", (text, seconds) => {
  expect(parseDuration(text)).toBeCloseTo(seconds, 9);
});

test.each([...vectors.invalid, "6M", "1M12h"])("%j is not a duration", (text) => {
  expect(parseDuration(text)).toBeNaN();
});
