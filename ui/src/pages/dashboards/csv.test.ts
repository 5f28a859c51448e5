import { expect, test } from "vitest";

import { toCsv } from "./csv";

test("text stays text, and numbers stay numbers", () => {
  expect(toCsv([["=1+1", 'a,"b"', "-x", -1.5, null]])).toBe(`'=1+1,"a,""b""",'-x,-1.5,\r\n`);
});
