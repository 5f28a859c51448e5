/** The pages that are tabs of Settings. */
import type { Tab } from "../components/tabs";
import { link, parameter, pathSegments } from "../state/location";
import { type Page, availablePages } from "./pages";

export const VIEWS = [
  { page: "receivers", view: "", title: "Receivers" },
  { page: "access", view: "", title: "Users" },
  { page: "access", view: "tokens", title: "Tokens" },
  { page: "access", view: "audit", title: "Audit log" },
  { page: "privacy", view: "", title: "Privacy" },
  { page: "links", view: "", title: "Links" },
  { page: "status", view: "", title: "System status" },
];

export const isSettingsPage = (current: Page | undefined): boolean => VIEWS.some(({ page }) => page === current?.name);

/** Return the tabs that the user may open. */
export function settingsViews(): Tab[] {
  const views = VIEWS.filter(({ page }) => availablePages.value.some(({ name }) => name === page));
  const ofPage = views.filter(({ page }) => page === pathSegments.value[0]);
  const current = ofPage.find(({ view }) => view === parameter("view")) ?? ofPage[0];
  return views.map((entry) => ({
    title: entry.title,
    href: link(`/${entry.page}`, { view: entry.view }),
    isCurrent: entry === current,
  }));
}
