/** The state of alerting, which every page shows. The service answers from memory. */
import { computed, signal } from "@preact/signals";

import { parameter } from "../state/location";
import { type ApiError, fetchJson } from "./client";
import { alertsRevision, liveUpdates } from "./live-updates";
import { createRefreshScheduler } from "./refresh-scheduler";
import type { AlertingSummaryAnswer } from "./schemas";

/** The most severe first. */
export const SEVERITIES = ["critical", "error", "warning", "info"] as const;
export type Severity = (typeof SEVERITIES)[number];

/** Undefined until it is loaded. */
export const alertSummary = signal<AlertingSummaryAnswer>();
/** Why the last request has failed. */
export const alertSummaryError = signal<ApiError>();
/** When the summary was last loaded, in milliseconds since 1970. */
export const summaryLoadedAt = signal(0);
/** Without the option `alerting`, the service has no such endpoint. */
export const isAlertingOff = computed(() => alertSummaryError.value?.status === 404);

/** Return the highest severity of the firing alerts of a service or other node, in the selected environment. */
export function nodeSeverity(name: string): Severity | undefined {
  const nodes = alertSummary.value?.nodes;
  return nodes && Object.hasOwn(nodes, name) ? nodes[name] : undefined;
}

export async function loadAlertSummary(): Promise<void> {
  try {
    const summary = await fetchJson<AlertingSummaryAnswer>("/api/v1/alerts/summary", { environment: parameter("environment") }, undefined, "refresh");
    // An equal summary must not draw a large map again.
    if (JSON.stringify(summary) !== JSON.stringify(alertSummary.peek())) alertSummary.value = summary;
    alertSummaryError.value = undefined;
    summaryLoadedAt.value = Date.now();
  } catch (error) {
    alertSummaryError.value = error as ApiError;
    if (isAlertingOff.peek()) alertSummary.value = undefined;
  }
}

/** Load the summary now, and when the stream reports a change or loses its connection, or another environment is selected. */
export function followAlertSummary(): void {
  const { requestRefresh } = createRefreshScheduler(async () => {
    if (isAlertingOff.peek() && alertsRevision.peek() === null) return false;
    await loadAlertSummary();
    return alertSummaryError.peek() !== undefined;
  }, 0);
  computed(() => `${liveUpdates.value.isConnected} ${alertsRevision.value} ${parameter("environment")}`).subscribe(requestRefresh);
}
