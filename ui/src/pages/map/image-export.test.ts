import { expect, test } from "vitest";

import { replaceInvalidXml } from "./image-export";

test("characters that are invalid in XML are replaced", () => {
  expect(replaceInvalidXml("a\0b\u001bc\u000bd\ufffee")).toBe("a\uFFFDb\uFFFDc\uFFFDd\uFFFDe");
  expect(replaceInvalidXml("\ud83d half")).toBe("\uFFFD half");
  expect(replaceInvalidXml("<text>\t\n\u0085 é 決 😀</text>")).toBe("<text>\t\n\u0085 é 決 😀</text>");
});
