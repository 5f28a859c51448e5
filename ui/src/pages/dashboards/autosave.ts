/** Saves each change of a dashboard at once. */
import { type ReadonlySignal, signal } from "@preact/signals";

import { sendJson } from "../../api/client";
import { dashboardPath, replaceDashboard } from "./requests";
import type { Dashboard, StoredDashboard } from "./types";

export interface Autosave {
  /** With all changes, also those that are not saved. */
  dashboard: ReadonlySignal<Dashboard>;
  isSaving: ReadonlySignal<boolean>;
  /** Why changes are not saved, or "". */
  error: ReadonlySignal<string>;
  /** Show and save a change. If the service finds it invalid, undo it and return the reason. */
  change: (keys: Partial<Dashboard>) => Promise<string | undefined>;
  /** Drop the changes that are not saved, and load those of others. */
  discard: () => Promise<void>;
}

export function createAutosave(initial: StoredDashboard): Autosave {
  let stored = initial;
  // Each request needs the revision that the previous one returns.
  let queue: Promise<unknown> = Promise.resolve();
  const dashboard = signal(initial.dashboard);
  const isSaving = signal(false);
  const error = signal("");

  const save = async (next: Dashboard, previous: Dashboard) => {
    if (dashboard.peek() !== next) return undefined; // a later change contains this one
    const outcome = await replaceDashboard(stored, next);
    stored = outcome.result ?? stored;
    if (dashboard.peek() !== next) return undefined;
    isSaving.value = false;
    if (outcome.parameter) {
      dashboard.value = previous;
      return outcome.error;
    }
    error.value = outcome.error ?? "";
    return undefined;
  };
  const change = (keys: Partial<Dashboard>) => {
    const previous = dashboard.peek();
    const next = { ...previous, ...keys };
    dashboard.value = next;
    isSaving.value = true;
    const result = queue.then(() => save(next, previous));
    queue = result;
    return result;
  };
  const discard = async () => {
    const outcome = await sendJson<StoredDashboard>("GET", dashboardPath(stored.id));
    stored = outcome.result ?? stored;
    dashboard.value = stored.dashboard;
    error.value = outcome.error ?? "";
  };
  return { dashboard, isSaving, error, change, discard };
}
