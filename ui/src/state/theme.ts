/** The colour theme. A script in index.html applies the stored one before the first paint. */
import { computed, signal } from "@preact/signals";

import { mediaSignal } from "./media";
import { browserStorage } from "./storage";

export const THEMES = { light: "Light", dark: "Dark", system: "System" } as const;
export type Theme = keyof typeof THEMES;

const STORAGE_KEY = "theme";
const isSystemDark = mediaSignal("(prefers-color-scheme: dark)");

export const theme = signal(storedTheme());
/** Canvases read this to be drawn again with the colours of the other theme. */
export const isDark = computed(() => (theme.value === "system" ? isSystemDark.value : theme.value === "dark"));

export function selectTheme(selected: Theme): void {
  browserStorage.setItem(STORAGE_KEY, selected);
  applyStoredTheme();
}

// Another tab has changed it.
window.addEventListener("storage", applyStoredTheme);

function applyStoredTheme(): void {
  document.documentElement.dataset["theme"] = storedTheme();
  theme.value = storedTheme();
}

function storedTheme(): Theme {
  const stored = browserStorage.getItem(STORAGE_KEY);
  return stored === "light" || stored === "dark" ? stored : "system";
}
