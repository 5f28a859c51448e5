/** Other addresses of pages: those of Alertmanager's UI, `/alerts`, and the titles in the menu. */
import { effect } from "@preact/signals";

import { link, linkHere, navigate, pathSegments } from "../state/location";
import { PAGES } from "./pages";
import { VIEWS, settingsViews } from "./settings";

export function redirectAliases(): void {
  // A notification template can build a link such as `/#/silences/new?filter=…`.
  const [, view, query] = /^#\/(alerts|silences)[^?]*(.*)/.exec(window.location.hash) ?? [];
  const matchers = new URLSearchParams(query).get("filter") ?? "";
  if (view) navigate(link("/incidents", view === "silences" ? { view, matchers } : {}), { replace: true });
  effect(() => {
    const path = pathSegments.value.join("/");
    const target = path === "alerts" ? moveTo("/incidents", {}) : addressOfTitle(path);
    if (target) navigate(target, { replace: true });
  });
}

/** Return the address of the page whose title was typed as a path, such as `/hosts` or `/alert-rules`. */
function addressOfTitle(path: string): string | undefined {
  if (PAGES.some(({ name }) => name === path)) return undefined;
  const letters = (text: string) => text.toLowerCase().replace(/[-_ ]/g, "");
  if (letters(path) === "settings") return settingsViews()[0]?.href;
  const page = PAGES.find(({ title }) => letters(title) === letters(path));
  if (page) return moveTo(`/${page.name}`, {});
  const tab = VIEWS.find(({ title }) => letters(title) === letters(path));
  return tab && moveTo(`/${tab.page}`, { view: tab.view });
}

/** Return another path with the present parameters and some changes. */
function moveTo(path: string, changes: Record<string, string>): string {
  return linkHere(changes).replace(/^[^?]*/, path);
}
