/** Saves each change of a dashboard at once. */
import { type ReadonlySignal, signal } from "@preact/signals";

import { type Outcome, sendJson } from "../../api/client";
import { dashboardPath, replaceDashboard } from "./requests";
import type { Dashboard, StoredDashboard } from "./types";

export interface Autosave {
  /** With all changes, also those that are not saved. */
  dashboard: ReadonlySignal<Dashboard>;
  isSaving: ReadonlySignal<boolean>;
  /** Why changes are not saved, or "". */
  error: ReadonlySignal<string>;
  /** Whether the reason is a change of somebody else. */
  hasConflict: ReadonlySignal<boolean>;
  /** Show and save a change. If the service finds it invalid, undo it and return the reason. */
  change: (keys: Partial<Dashboard>) => Promise<string | undefined>;
  /** Drop the changes that are not saved, and load those of others. */
  discard: () => Promise<void>;
  /** Save the changes in place of those of others. */
  overwrite: () => Promise<void>;
}

const latestById = new Map<string, Autosave>();

/** Return the autosave of the view that has opened a dashboard last. Undo can outlast its own view. */
export const latestAutosave = (id: string): Autosave => latestById.get(id)!;

export function createAutosave(initial: StoredDashboard): Autosave {
  let stored = initial;
  // Each request needs the revision that the previous one returns.
  let queue: Promise<unknown> = Promise.resolve();
  const dashboard = signal(initial.dashboard);
  const isSaving = signal(false);
  const error = signal("");
  const hasConflict = signal(false);
  // What the service may have stored without confirming it. Sending it again tells its revision.
  let unconfirmed: Dashboard | undefined;

  const send = async (next: Dashboard): Promise<Outcome<StoredDashboard>> => {
    const outcome = await replaceDashboard(stored, next);
    stored = outcome.result ?? stored;
    unconfirmed = outcome.error && (outcome.status ?? 500) >= 500 ? next : undefined;
    return outcome;
  };
  const save = async (next: Dashboard, previous: Dashboard) => {
    if (dashboard.peek() !== next) return undefined; // a later change contains this one
    const repeated = unconfirmed && (await send(unconfirmed));
    const outcome = repeated && unconfirmed ? repeated : await send(next);
    if (dashboard.peek() !== next) return undefined;
    isSaving.value = false;
    if (outcome.parameter) {
      dashboard.value = previous;
      return outcome.error;
    }
    error.value = outcome.error ?? "";
    hasConflict.value = outcome.status === 409;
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
  const reload = async () => {
    const outcome = await sendJson<StoredDashboard>("GET", dashboardPath(stored.id));
    stored = outcome.result ?? (outcome.status === 404 ? { ...stored, revision: 0 } : stored);
    unconfirmed = undefined;
    return outcome.error;
  };
  const discard = async () => {
    error.value = (await reload()) ?? "";
    dashboard.value = stored.dashboard;
  };
  const overwrite = async () => {
    await reload();
    await change({});
  };
  const autosave = { dashboard, isSaving, error, hasConflict, change, discard, overwrite };
  latestById.set(initial.id, autosave);
  return autosave;
}
