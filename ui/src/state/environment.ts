/** The environment that the URL selects for all pages. */
import { computed } from "@preact/signals";

import { ENVIRONMENT } from "../conventions";
import { parameter, pathSegments } from "./location";

const PAGES = ["", "services", "map", "logs", "errors", "explain", "databases", "queues"];
/** An item of these pages has its own environments. */
const LISTS = ["traces", "incidents", "slos"];
/** The paths of the API with the parameter `environment`, which the page sets for them. */
const SELECTING_PATHS =
  /^\/api\/v1\/(?:(?:services|service-map|edges|databases|queues|latency|select|attributes)(?:\/.+)?|errors(?:\/(?!first$).+)?|logs(?:\/(?:counts|patterns|tail))?|traces|analyze|explain|statements|topology|releases|slos|incidents|alerts)$/;

/** Whether the current page can show one environment. Other pages only pass it on in their links. */
export const hasEnvironment = computed(() => {
  const [page = "", item] = pathSegments.value;
  if (page === "services" && parameter("view") === "instrumentation") return false;
  return PAGES.includes(page) || (LISTS.includes(page) && item === undefined);
});

/** The environment that the current page shows, or "" for all. */
export const environment = computed(() => (hasEnvironment.value ? parameter("environment") : ""));

/** Return the parameter that a request to a path of the API needs for the selected environment. */
export function environmentParameter(path: string): { environment?: string } {
  return SELECTING_PATHS.test(path) ? { environment: environment.peek() } : {};
}

/** Return the filter condition for an environment, or "" for all. */
export function environmentCondition(name = environment.value): string {
  const value = JSON.stringify(name);
  return name && `(${ENVIRONMENT.map((key) => `resource."${key}" = ${value}`).join(" or ")})`;
}
