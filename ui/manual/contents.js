/** Reads the pages of the manual, and derives the navigation and the documents of the search from them. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { readApiPages } from "./api-pages.js";
import { markdown, plainText } from "./markdown.js";
import { API_PAGES, INDEX, REPOSITORY, htmlPath, isExternal, resolveLink } from "./paths.js";

/** Return the index, followed by each Markdown file that a reader can reach from it by links. */
export function readPages() {
  const pages = [];
  const apiPages = readApiPages();
  const exists = (path) => apiPages.has(path) || existsSync(join(REPOSITORY, path));
  const paths = new Set([INDEX]);
  for (const path of paths) {
    const text = apiPages.get(path) ?? readFileSync(join(REPOSITORY, path), "utf-8");
    const sections = splitIntoSections(path, text);
    pages.push({ path, text, sections, title: sections[0]?.heading ?? path });
    for (const link of sections.flatMap(({ links }) => links)) {
      if (link.path.endsWith(".md") && exists(link.path)) paths.add(link.path);
    }
  }
  return pages;
}

function splitIntoSections(path, text) {
  const sections = [];
  const tokens = markdown.parse(text, {});
  for (const [index, token] of tokens.entries()) {
    const previous = tokens[index - 1];
    const section = sections.at(-1);
    const content = token.children ? plainText(token.children) : token.content;
    if (previous?.type === "heading_open") {
      sections.push({ tag: previous.tag, anchor: previous.attrGet("id"), heading: content, text: "", links: [] });
    } else if (section && content && token.type !== "html_block" && !isRecording(path, token)) {
      section.text += `${content} `;
      section.links.push(...relativeLinks(path, token.children ?? []));
    }
  }
  return sections;
}

/** The ids and names in recorded responses would only distract the search. */
function isRecording(path, token) {
  return path.startsWith(API_PAGES) && token.type === "fence";
}

function* relativeLinks(path, tokens) {
  for (const [start, token] of tokens.entries()) {
    if (token.type !== "link_open" || isExternal(token.attrGet("href"))) continue;
    const end = tokens.findIndex(({ type }, index) => index > start && type === "link_close");
    const label = plainText(tokens.slice(start, end));
    yield { ...resolveLink(path, token.attrGet("href")), label, paragraph: textWithComments(tokens) };
  }
}

/** The comments in the index have further words for the search. */
function textWithComments(tokens) {
  const comments = tokens.flatMap(({ content }) => /^<!--(.*)-->$/.exec(content)?.[1] ?? []);
  return [plainText(tokens), ...comments].join(" ");
}

/** Return a group of links for each section of the index. */
export function navigation([index]) {
  const sections = index.sections.filter(({ tag }) => tag === "h2");
  return sections.map(({ heading, links }) => ({
    heading,
    paths: links.filter(({ anchor }) => !anchor).map(({ path }) => path),
    links: links.map(({ path, anchor, label }) => ({ label, url: htmlPath(anchor ? `${path}#${anchor}` : path) })),
  }));
}

/** Return the pages as browser/search.ts needs them. Each has the tasks for which the index recommends it. */
export function searchDocuments([index, ...pages]) {
  const entries = index.sections.flatMap(({ links }) => links);
  return pages.map(({ path, title, sections }) => ({
    url: htmlPath(path),
    title,
    tasks: entries.filter((entry) => entry.path === path).map(({ paragraph }) => paragraph),
    sections: sections.map(({ anchor, heading, text }) => ({ anchor, heading, text })),
  }));
}
