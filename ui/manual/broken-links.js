/** Checks the links, anchors and images of the built site, and the source files that it names. */
import { existsSync } from "node:fs";
import { join } from "node:path";

import { OUTPUT, REPOSITORY, isExternal, resolveLink } from "./paths.js";

/** Return a line for each broken link in the results of Eleventy. */
export function findBrokenLinks(results) {
  const pages = results.filter(({ url }) => url.endsWith(".html"));
  const anchors = new Map(pages.map(({ url, content }) => [url, attributeValues(content, "id")]));

  function exists({ path, anchor }) {
    return anchor ? anchors.get(path)?.includes(anchor) : existsSync(join(OUTPUT, path));
  }

  return pages.flatMap(({ url, content }) => {
    // The navigation only repeats the links of the index.
    const article = content.slice(content.indexOf("<article"));
    const links = attributeValues(article, "href|src|srcset").filter((href) => !isExternal(href));
    const brokenLinks = links.filter((href) => !exists(resolveLink(url, href)));
    const missingFiles = attributeValues(article, "data-source").filter((path) => !existsSync(join(REPOSITORY, path)));
    return [...brokenLinks, ...missingFiles].map((target) => `${url.slice(1)}: ${target}`.replaceAll(".html", ".md"));
  });
}

/** Return the values of some attributes. Text and code cannot match, because their quotation marks are escaped. */
function attributeValues(html, namePattern) {
  return Array.from(html.matchAll(new RegExp(` (?:${namePattern})="([^"]*)"`, "g")), (match) => match[1]);
}
