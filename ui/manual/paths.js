/** Paths of the manual. The path of a page starts at the root of the repository, as in `docs/guides/logs.md`. */
import { posix } from "node:path";

// npm runs the build in ui/.
export const REPOSITORY = "..";
export const OUTPUT = "../query/spanhouse_query/static/manual";
export const INDEX = "docs/README.md";
/** The directory of the pages that exist only in the site. */
export const API_PAGES = "docs/reference/api/";

export const isExternal = (href) => /^[a-z]+:/.test(href);

/** Return the address in the site for a path or link, which may have an anchor. */
export const htmlPath = (path) => path.replace(/\.md(?=#|$)/, ".html");

/** Return the relative URL that leads from a page to the root of the site. */
export const rootUrl = (path) => "../".repeat(path.split("/").length - 1) || "./";

/** Return the path and the anchor to which a relative link of a page leads. */
export function resolveLink(pagePath, href) {
  const [file, anchor] = href.split("#").map(decodeURIComponent);
  const path = file ? posix.join(posix.dirname(pagePath), file) : pagePath;
  return { path, anchor };
}
