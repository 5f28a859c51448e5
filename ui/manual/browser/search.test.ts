import { expect, test } from "vitest";

import { ManualSearch } from "./search";

const TEXTS = {
  first: "After the installation, run spanhouse up.",
  second: "Spanhouse updates notifications from --from-file.",
  third: "Select a range with --from, and exclude a value with !=.",
};
const manual = new ManualSearch(
  Object.entries(TEXTS).map(([url, text]) => ({
    url,
    title: url,
    tasks: [],
    sections: [{ anchor: "", heading: url, text }],
  })),
);
const find = (question: string) => manual.search(question).map(({ page }) => page.url);

test.each([
  ["installation", "first"],
  ["notifications", "second"],
])("finds %s while it is typed", (word, url) => {
  for (let length = 4; length <= word.length; length++) expect(find(word.slice(0, length))).toEqual([url]);
});

test.each([
  ["Spanhouse up ", ["first"]],
  ["--from", ["third"]],
  ["!=", ["third"]],
  ["(.*", []],
  ["", []],
])("searches for '%s' as it is written, because it has no indexed word", (question, urls) => {
  expect(find(question)).toEqual(urls);
});
