/** Keyboard shortcuts that work on every page. */
import { signal } from "@preact/signals";

import { link, navigate } from "../state/location";
import { browserStorage } from "../state/storage";
import { helpIsOpen, paletteIsOpen } from "./open-dialogs";
import { availablePages } from "./pages";

const STORAGE_KEY = "keys";
const SEQUENCE_MS = 1500;
const ROWS = "main tbody tr, main [data-row]";

/** Whether single-letter shortcuts work. They get in the way of speech input, so users can disable them. */
export const areShortcutsEnabled = signal(browserStorage.getItem(STORAGE_KEY) !== "off");

export function setShortcutsEnabled(isEnabled: boolean): void {
  areShortcutsEnabled.value = isEnabled;
  browserStorage.setItem(STORAGE_KEY, isEnabled ? "on" : "off");
}

/** Whether a key press belongs to an input field. */
export function isTyping({ target }: Event): boolean {
  return target instanceof Element && target.closest("input, textarea, select, [contenteditable]") !== null;
}

let lastGPress = -SEQUENCE_MS;

/** Whether a key follows `g` within a short time, and thus selects a page. */
export function isAfterG({ timeStamp }: Event): boolean {
  return timeStamp - lastGPress < SEQUENCE_MS;
}

export function enableShortcuts(): void {
  document.addEventListener("keydown", (event) => {
    if ((event.ctrlKey || event.metaKey) && event.key.toLowerCase() === "k") {
      event.preventDefault();
      paletteIsOpen.value = !paletteIsOpen.value;
      return;
    }
    if (!areShortcutsEnabled.value || event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
    if (isTyping(event) || document.querySelector("dialog[open]")) return;
    const isPageKey = isAfterG(event);
    lastGPress = event.key === "g" ? event.timeStamp : -SEQUENCE_MS;
    if (runShortcut(event.key, isPageKey)) event.preventDefault();
  });
}

/** Run the action of a key. Returns whether there is one. */
function runShortcut(key: string, isPageKey: boolean): boolean {
  const page = isPageKey && availablePages.value.find((candidate) => candidate.shortcut === key);
  if (page) navigate(link(`/${page.name}`));
  else if (key === "?") helpIsOpen.value = true;
  else if (key === "/") return focusFilter();
  else if (key === "j" || key === "k") return focusRow(key === "j" ? 1 : -1);
  else return false;
  return true;
}

/** Focus the filter of the page, or open the command palette if the page has none. */
function focusFilter(): boolean {
  const field = document.querySelector<HTMLInputElement>("[data-filter]");
  if (field) field.select();
  else paletteIsOpen.value = true;
  field?.focus();
  return true;
}

/** Move the focus to the main link or button of the next or previous row. Skips rows in collapsed sections. */
function focusRow(step: 1 | -1): boolean {
  const links = [...document.querySelectorAll<HTMLElement>(ROWS)]
    .flatMap((row) => row.querySelector<HTMLElement>("summary, a, button:enabled") ?? [])
    .filter((link) => link.checkVisibility());
  const index = links.findIndex((link) => link.closest(ROWS) === document.activeElement?.closest(ROWS));
  const next = links[index < 0 ? (step > 0 ? 0 : links.length - 1) : index + step];
  next?.focus();
  return next !== undefined;
}
