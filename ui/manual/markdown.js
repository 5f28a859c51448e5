/** Renders Markdown as GitHub does, with its anchors and diagrams, and maps links to the files of the site. */
import { renderMermaidSVG } from "beautiful-mermaid";
import GithubSlugger from "github-slugger";
import MarkdownIt from "markdown-it";

import { htmlPath, isExternal, resolveLink } from "./paths.js";

export const markdown = new MarkdownIt({ html: true });

/** Return the text of inline tokens without their markup. */
export function plainText(tokens) {
  return tokens.map(({ type, content }) => (["softbreak", "html_inline"].includes(type) ? " " : content)).join("");
}

markdown.core.ruler.push("heading_anchors", ({ tokens }) => {
  const slugger = new GithubSlugger();
  for (const [index, token] of tokens.entries()) {
    if (token.type === "heading_open") token.attrSet("id", slugger.slug(plainText(tokens[index + 1].children)));
  }
});

// The content security policy forbids the attribute `style`.
markdown.core.ruler.push("column_alignment", ({ tokens }) => {
  for (const token of tokens) {
    const style = token.attrGet("style");
    if (style) token.attrs = [["align", style.replace("text-align:", "")]];
  }
});

const { rules } = markdown.renderer;
const { escapeHtml } = markdown.utils;

/** Return the path to which a link leads if that is source code, which is not in the site and has no public URL. */
function sourcePath(link, page) {
  const href = link.attrGet("href");
  if (isExternal(href)) return undefined;
  const { path } = resolveLink(page.path, href);
  const isInSite = /\.md$|^docs\/.*\.(json|png|svg)$/.test(path);
  return isInSite ? undefined : path;
}

rules.link_open = (tokens, index, _options, page) => {
  if (sourcePath(tokens[index], page)) return "";
  const href = tokens[index].attrGet("href");
  return `<a href="${escapeHtml(isExternal(href) ? href : htmlPath(href))}">`;
};

rules.link_close = (tokens, index, _options, page) => {
  const start = tokens.slice(0, index).findLastIndex(({ type }) => type === "link_open");
  const path = sourcePath(tokens[start], page);
  if (!path) return "</a>";
  const isNamedByLink = plainText(tokens.slice(start, index)) === path;
  const name = isNamedByLink ? "" : `<code>${escapeHtml(path)}</code> `;
  return ` <span class="quiet" data-source="${escapeHtml(path)}">(${name}in the source code)</span>`;
};

// Tables and code can scroll sideways, so the keyboard must reach them.
rules.table_open = () => '<table tabindex="0">';

rules.code_block = (tokens, index) => `<pre tabindex="0"><code>${escapeHtml(tokens[index].content)}</code></pre>`;

rules.fence = (tokens, index) => {
  const { info, content } = tokens[index];
  if (info !== "mermaid") return rules.code_block(tokens, index);
  // The renderer does not know parallelograms, and imports a font from the internet.
  const withRectangles = content.replace(/\[\/(.*?)\/\]/g, "[$1]");
  const svg = renderMermaidSVG(withRectangles).replace(/@import url\(.*?\);/g, "");
  return `<img alt="${escapeHtml(content)}" src="data:image/svg+xml,${encodeURIComponent(svg)}">`;
};
