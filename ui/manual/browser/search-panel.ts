/** The search field, and the results that replace the article while the field has a text. */
import { ManualSearch, type Page, type Result } from "./search";
import { splitWords, toTerm } from "./terms";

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

class SearchPanel {
  readonly field = document.querySelector("input")!;
  private readonly panel = document.getElementById("search-panel")!;
  private readonly status = this.panel.querySelector("p")!;
  private readonly list = this.panel.querySelector("ol")!;
  private readingPosition = 0;

  /** Show the results for the text of the field, or the article if the field is empty. */
  async update(): Promise<void> {
    if (!this.field.value.trim()) return this.close();
    if (this.panel.hidden) this.readingPosition = window.scrollY;
    this.panel.hidden = false;
    window.scrollTo(0, 0);
    this.status.textContent = "Searching…";
    try {
      const search = await loadSearch();
      const results = search.search(this.field.value).slice(0, MAX_RESULTS);
      this.status.textContent = `${results.length ? "The best" : "There are no"} results for “${this.field.value}”`;
      this.list.replaceChildren(...results.map(renderResult));
    } catch {
      this.status.textContent = "The search could not be loaded.";
    }
  }

  async focusFirstResult(): Promise<void> {
    await this.update();
    this.list.querySelector("a")?.focus();
  }

  close(): void {
    if (this.panel.hidden) return;
    this.panel.hidden = true;
    window.history.replaceState(null, "");
    window.scrollTo(0, this.readingPosition);
  }

  /** Store the question in the history before the browser follows a link, so that Back returns to the results. */
  leaveFor(link: HTMLAnchorElement): void {
    if (this.panel.hidden) return;
    window.history.replaceState({ question: this.field.value }, "");
    // A link to a section of this page loads no new document, so the article must appear again.
    if (link.pathname === window.location.pathname) this.panel.hidden = true;
  }

  restoreFromHistory(): void {
    this.panel.hidden = true;
    const question = window.history.state?.question;
    if (!question) return;
    this.field.value = question;
    void this.update();
  }
}

export function connectSearchPanel(): void {
  const panel = new SearchPanel();
  panel.restoreFromHistory();
  window.addEventListener("popstate", () => panel.restoreFromHistory());
  panel.field.addEventListener("input", () => panel.update());
  document.addEventListener("click", ({ target }) => {
    const link = (target as Element).closest("a");
    if (link) panel.leaveFor(link);
  });
  document.addEventListener("keydown", (event) => {
    if (event.isComposing) return; // the key belongs to an input method, such as one for Japanese
    const isInField = event.target === panel.field;
    if (event.key === "Escape") panel.close();
    if (event.key === "Enter" && isInField) void panel.focusFirstResult();
    if (event.key === "/" && !isInField) {
      event.preventDefault();
      panel.field.focus();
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
  const termsOf = (word: string) => splitWords(word).map((part) => toTerm(part) ?? part.toLowerCase());
  const matches = words.map((word) => termsOf(word).filter((term) => terms.includes(term)));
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
