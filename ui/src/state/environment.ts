/** The environment that the URL selects for all pages. */
import { computed } from "@preact/signals";

import { ENVIRONMENT } from "../conventions";
import { parameter, pathSegments } from "./location";

/** These pages are about settings, or about things that have no environment. */
const WITHOUT_ENVIRONMENT = new Set(["checks", "report", "start", "receivers", "privacy", "access", "links", "status"]);
/** An item of these pages has its own environments. */
const LISTS = new Set(["traces", "incidents", "slos", "network"]);

/** Whether the current page can show one environment. Other pages only pass it on in their links. */
export const hasEnvironment = computed(() => {
  const [page = "", item] = pathSegments.value;
  return !WITHOUT_ENVIRONMENT.has(page) && !(LISTS.has(page) && item !== undefined);
});

/** The environment that the current page shows, or "" for all. Each of its queries has it as a parameter. */
export const environment = computed(() => (hasEnvironment.value ? parameter("environment") : ""));

/** Return the filter condition for an environment, or "" for all. */
export function environmentCondition(name: string): string {
  const value = JSON.stringify(name);
  return name && `(${ENVIRONMENT.map((key) => `resource."${key}" = ${value}`).join(" or ")})`;
}
