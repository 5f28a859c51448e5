/** Requests for dashboards and saved views. */
import { signal } from "@preact/signals";

import { type Outcome, sendJson } from "../../api/client";
import { useQuery } from "../../api/query";
import { link } from "../../state/location";
import type { Dashboard, DashboardList, PanelDraft, SavedViews, StoredDashboard } from "./types";

export const DASHBOARDS = "/api/v1/dashboards";
export const VIEWS = "/api/v1/views";

/** Changes with each change, so that the lists load again. */
const revision = signal("");

export const dashboardPath = (id: string): string => `${DASHBOARDS}/${encodeURIComponent(id)}`;
export const dashboardLink = (id: string): string => link(`/dashboards/${encodeURIComponent(id)}`);

export const useDashboardList = () => useList<DashboardList>(DASHBOARDS);
export const useSavedViews = () => useList<SavedViews>(VIEWS);

function useList<T>(path: string) {
  return useQuery<T>(path, {}, { refetchOnUpdate: false, revision: revision.value });
}

export async function sendChange<T>(method: string, path: string, body?: object): Promise<Outcome<T>> {
  const outcome = await sendJson<T>(method, path, body);
  if (!outcome.error) revision.value = String(performance.now());
  return outcome;
}

type DashboardDraft = Partial<Omit<Dashboard, "panels">> & { name: string; panels?: PanelDraft[] };

export function createDashboard(dashboard: DashboardDraft): Promise<Outcome<StoredDashboard>> {
  return sendChange("POST", DASHBOARDS, dashboard);
}

/** Replace a dashboard, unless it has changed since `stored` was read. */
export function replaceDashboard(
  stored: StoredDashboard,
  dashboard: DashboardDraft,
): Promise<Outcome<StoredDashboard>> {
  return sendChange("PUT", `${dashboardPath(stored.id)}?revision=${stored.revision}`, dashboard);
}

/** Return the name for a copy, within the 200 characters that a name can have. */
export const copyName = (name: string): string => `${[...name].slice(0, 190).join("")} (copy)`;
