import { expect, test } from "vitest";

import { findBrokenLinks } from "./broken-links.js";
import { markdown } from "./markdown.js";

function check(text) {
  const html = markdown.render(`# Use \`--data-dir\`, too\n## Limits\n## Limits\n${text}`, { path: "guides/page.md" });
  return findBrokenLinks([{ url: "/guides/page.html", content: `<article>${html}</article>` }]);
}

test.each(["#use---data-dir-too", "page.md#limits-1", "../Makefile", "https://example.org/"])("accepts %s", (href) => {
  expect(check(`[link](${href})`)).toEqual([]);
});

test.each([
  ["[link](missing.md)", "missing.md"],
  ["[link](page.md#limits-2)", "page.md#limits-2"],
  ["[link](../tools/missing.py)", "tools/missing.py"],
  ['<picture><source srcset="missing.png"></picture>', "missing.png"],
])("reports %s", (text, target) => {
  expect(check(text)).toEqual([`guides/page.md: ${target}`]);
});
