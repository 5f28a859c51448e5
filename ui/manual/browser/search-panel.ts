/** The search field, and the results that replace the article while the field has a text. */
import { ManualSearch, type Page, type Result } from "./search";
import { toTerms } from "./terms";

declare const searchDocuments: Page[];

const MAX_RESULTS = 20;
const EXCERPT_WORDS = 36;
const LEADING_WORDS = 5;
const root = document.documentElement.dataset["root"];

let loadedSearch: Promise<ManualSearch> | undefined;

/** Load the text of all pages and index it, once. After a failure, the next call tries again. */
function loadSearch(): Promise<ManualSearch> {
  loadedSearch ??= new Promise((resolve, reject) => {
    const script = element("script");
    script.src = `${root}search-documents.js`;
    script.onload = () => resolve(new ManualSearch(searchDocuments));
    script.onerror = (error) => {
      loadedSearch = undefined;
      reject(error);
    };
    document.head.append(script);
  });
  return loadedSearch;
}

export function connectSearchPanel(): void {
  const field = document.querySelector("input")!;
  const panel = document.getElementById("search-panel")!;
  const status = panel.querySelector("p")!;
  const list = panel.querySelector("ol")!;

  async function showResults(): Promise<void> {
    panel.hidden = !field.value.trim();
    if (panel.hidden) return;
    window.scrollTo(0, 0);
    status.textContent = "Searching…";
    try {
      const search = await loadSearch();
      const results = search.search(field.value).slice(0, MAX_RESULTS);
      status.textContent = `${results.length ? "The best" : "There are no"} results for “${field.value}”`;
      list.replaceChildren(...results.map(renderResult));
    } catch {
      status.textContent = "The search could not be loaded.";
    }
  }

  field.addEventListener("input", showResults);
  field.addEventListener("keydown", async ({ key }) => {
    if (key !== "Enter") return;
    await showResults();
    list.querySelector("a")?.focus();
  });
  // A link to a section of this page loads no new document, so the article must appear again.
  document.addEventListener("click", ({ target }) => {
    if ((target as Element).closest("a")?.pathname === window.location.pathname) panel.hidden = true;
  });
  document.addEventListener("keydown", (event) => {
    if (event.key === "Escape") panel.hidden = true;
    if (event.key === "/" && event.target !== field) {
      event.preventDefault();
      field.focus();
    }
  });
}

function renderResult({ page, section, terms }: Result): HTMLElement {
  const link = element("a", page.title);
  if (section.heading !== page.title) link.append(` › ${section.heading}`);
  link.href = `${root}${page.url}#${section.anchor}`;
  const path = element("small", page.url.replace(/^docs\/|\.html$/g, ""));
  return element("li", link, path, renderExcerpt(section.text, terms));
}

/** Return the part of a text that has the most terms, and mark them. */
function renderExcerpt(text: string, terms: string[]): HTMLElement {
  const words = text.trim().split(/\s+/);
  const matches = words.map((word) => toTerms(word).filter((term) => terms.includes(term)));
  const termsFrom = (index: number) => new Set(matches.slice(index, index + EXCERPT_WORDS - LEADING_WORDS).flat());
  const counts = matches.map((match, index) => (match.length ? termsFrom(index).size : 0));
  const start = Math.max(0, counts.indexOf(Math.max(...counts)) - LEADING_WORDS);

  const excerpt = element("p");
  if (start > 0) excerpt.append("… ");
  for (const [offset, word] of words.slice(start, start + EXCERPT_WORDS).entries()) {
    excerpt.append(matches[start + offset]?.length ? element("mark", word) : word, " ");
  }
  if (start + EXCERPT_WORDS < words.length) excerpt.append("…");
  return excerpt;
}

function element<Tag extends keyof HTMLElementTagNameMap>(tag: Tag, ...children: (Node | string)[]) {
  const node = document.createElement(tag);
  node.append(...children);
  return node;
}
