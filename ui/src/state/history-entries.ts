/** The entries of the browser's history. Going back to one restores its scroll position and its focused link. */

export interface HistoryEntry {
  readonly id: number;
  scrollTop: number;
  /** The target of the link that had the focus, or "". */
  focusedLink: string;
}

/** Browsers keep about as many. */
const MAX_ENTRIES = 50;

const entries = new Map<number, HistoryEntry>();
let restoration = new AbortController();
let current = readEntry();

/** Return the current entry. Pages can attach to it what they have loaded, with a WeakMap. */
export function currentEntry(): HistoryEntry {
  return current;
}

export function pushEntry(url: string): void {
  const isOtherPage = new URL(url, window.location.href).pathname !== window.location.pathname;
  leaveEntry();
  window.history.pushState(null, "", url);
  current = readEntry();
  if (isOtherPage) window.scrollTo(0, 0);
}

export function replaceEntry(url: string): void {
  window.history.replaceState(current, "", url);
}

/** Follow the back and forward buttons. */
export function enterEntry({ state }: PopStateEvent): void {
  leaveEntry();
  current = readEntry();
  // A link to a fragment creates an entry without a state, and the browser scrolls to the fragment.
  if (state) restore(current);
}

/** Take over from the browser, which restores the position before a page has loaded its data. */
export function enableScrollRestoration(): void {
  window.history.scrollRestoration = "manual";
  window.addEventListener("pagehide", () => {
    leaveEntry();
    replaceEntry(window.location.href);
  });
  if (current.scrollTop > 0) restore(current);
}

/** Return the entry that the history is at. Its state identifies it, and outlasts a reload. */
function readEntry(): HistoryEntry {
  const state = window.history.state as HistoryEntry | null;
  const entry = (state && entries.get(state.id)) ?? state ?? { id: Math.random(), scrollTop: 0, focusedLink: "" };
  if (!state) window.history.replaceState(entry, "");
  entries.set(entry.id, entry);
  for (const id of [...entries.keys()].slice(0, -MAX_ENTRIES)) entries.delete(id);
  return entry;
}

function leaveEntry(): void {
  restoration.abort();
  current.scrollTop = window.scrollY;
  current.focusedLink = document.activeElement?.closest("main a")?.getAttribute("href") ?? "";
}

/** Return to the position whenever the page changes while it loads, until the user does something. */
function restore({ scrollTop, focusedLink }: HistoryEntry): void {
  restoration = new AbortController();
  const { signal } = restoration;
  const stop = () => restoration.abort();
  let last = { top: 0, height: 0 };
  const apply = () => {
    window.scrollTo(0, scrollTop);
    last = { top: window.scrollY, height: document.body.scrollHeight };
    if (!focusedLink || document.activeElement !== document.body) return;
    document.querySelector<HTMLElement>(`main a[href="${CSS.escape(focusedLink)}"]`)?.focus({ preventScroll: true });
  };
  const resizeObserver = new ResizeObserver(apply);
  resizeObserver.observe(document.body);
  signal.addEventListener("abort", () => resizeObserver.disconnect());
  for (const type of ["keydown", "pointerdown", "wheel"])
    window.addEventListener(type, stop, { signal, passive: true });
  // Dragging the scroll bar causes none of these events.
  const isUserScroll = () => window.scrollY !== last.top && document.body.scrollHeight === last.height;
  // Long tables render the focused row only after they have scrolled.
  const handleScroll = () => (isUserScroll() ? stop() : requestAnimationFrame(() => signal.aborted || apply()));
  window.addEventListener("scroll", handleScroll, { signal });
}
