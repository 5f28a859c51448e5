/** The user of the page, and what the user may do in its tenant. No page waits for this. */
import { computed, signal } from "@preact/signals";

import { DEFAULT_TENANT, tenant } from "../state/tenant";
import type { Me } from "./schemas";

export type Action = "read" | "change_checks" | "change_dashboards" | "change_errors" | "change_links" | "change_receivers" | "change_rules" | "change_slos" | "pin_traces" | "remove_hosts" | "enrol_agents" | "send_test_trace" | "read_privacy" | "manage_access" | "hand_over";

export const ME_PATH = "/api/v1/me";

/** Undefined until it is loaded. */
export const me = signal<Me>();

export const isIdentified = ({ method }: Me): boolean => method !== "local" && method !== "anonymous";

/** The client, if it has shown who it is. */
export const user = computed(() => (me.value && isIdentified(me.value) ? me.value : undefined));

/** Whether there is an account that the client could sign in to. */
export const canSignIn = computed(() => !user.value && Boolean(me.value?.has_users || me.value?.provider));

export const isAllowed = (action: Action): boolean => me.value?.actions.includes(action) ?? false;

/** Unlike `!isAllowed`, this is false until `me` is loaded. Controls stay enabled that long; the service checks anyway. */
export const isDenied = (action: Action): boolean => me.value !== undefined && !isAllowed(action);

/** Return what the client needs for a task such as "change checks". */
export function describeRequirement(task: string, role: "editor" | "admin" = "editor"): string {
  if (user.value) return `To ${task}, you need the role ${role} in the tenant ${user.value.tenant}.`;
  return `To ${task}, ${canSignIn.value ? "sign in, or " : ""}open this page as localhost on the machine of Spanhouse.`;
}

/** Return the attributes that disable a button for dashboards or saved views and say why, if the client only reads. */
export function dashboardButtonAttributes(task: string) {
  return isDenied("change_dashboards") ? { disabled: true, title: describeRequirement(task) } : {};
}

/** The tenant for links that others open: without it, their own roles would select one. */
export const sharedTenant = computed(() => {
  const { tenant: current = DEFAULT_TENANT, tenants = [] } = user.value ?? {};
  return tenant || ([current, ...tenants].some((name) => name !== DEFAULT_TENANT) ? current : "");
});
