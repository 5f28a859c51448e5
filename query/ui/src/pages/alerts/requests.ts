/** Reading and writing in the alerting API. */
import { computed, signal } from "@preact/signals";
import { useState } from "preact/hooks";

import { alertSummary, loadAlertSummary } from "../../api/alert-summary";
import type { QueryParameters } from "../../api/client";
import { type QueryResult, useQuery } from "../../api/query";
import { liveRange, range } from "../../state/range";

export const canWrite = computed(() => alertSummary.value?.can_write ?? false);
/** For what changes with the time alone, such as the age of an incident. It stands still while the page is hidden. */
export const currentMinute = signal(Math.floor(Date.now() / 60_000));
setInterval(() => document.hidden || (currentMinute.value = Math.floor(Date.now() / 60_000)), 5000);

/** The selected time range. For the last hour it is empty, so that the service answers from memory. */
export const listRange = computed<QueryParameters>(() => (liveRange.value === "1h" ? {} : range.value));

/** Load a path, and again when the summary reports a change. `tick`: reloads data that changes without an event. */
export function useAlertQuery<T>(path: string, parameters: QueryParameters = {}, tick = 0): QueryResult<T> {
  const { changed, incidents, firing } = alertSummary.value ?? {};
  const revision = JSON.stringify([changed, incidents, firing, tick]);
  return useQuery<T>(path, parameters, { refetchOnUpdate: false, revision });
}

interface Action<T> {
  isRunning: boolean;
  result?: T;
  error?: string;
}

/** Return the state of a request that a user starts, and a function that sends it and returns whether it succeeded. */
export function useAction<T>(method: "POST" | "DELETE", path: string) {
  const [action, setAction] = useState<Action<T>>({ isRunning: false });
  const run = async (body?: object): Promise<boolean> => {
    if (action.isRunning) return false;
    setAction({ isRunning: true });
    const outcome = await send<T>(method, path, body);
    await loadAlertSummary();
    setAction({ isRunning: false, ...outcome });
    return !outcome.error;
  };
  return [action, run] as const;
}

async function send<T>(method: string, path: string, body: object | undefined): Promise<Partial<Action<T>>> {
  const options = { method, headers: { "Content-Type": "application/json" }, body: body ? JSON.stringify(body) : null };
  const response = await fetch(path, options).catch(() => undefined);
  if (!response) return { error: "the query service cannot be reached: it may be restarting" };
  const json: unknown = await response.json().catch(() => undefined);
  if (response.ok) return { result: json as T };
  // The native API has `detail`, and Alertmanager's has `message` or only a text.
  const { detail, message } = (json ?? {}) as { detail?: string; message?: string };
  const reason = typeof json === "string" ? json : (detail ?? message);
  return { error: reason || `the service responded with status ${response.status}` };
}
