import { link, navigate } from "../state/location";

/** Follow a link that a notification template has built for Alertmanager's UI, such as `/#/silences/new?filter=…`. */
export function redirectAlertmanagerLink(): void {
  const [, view, query] = /^#\/(alerts|silences)[^?]*(.*)/.exec(window.location.hash) ?? [];
  if (!view) return;
  const matchers = new URLSearchParams(query).get("filter") ?? "";
  navigate(link("/alerts", view === "silences" ? { view, matchers } : {}), { replace: true });
}
