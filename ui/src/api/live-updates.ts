/** Notifications from the service that new data was stored, or that alerting has changed. */
import { signal } from "@preact/signals";

import { browserUrl } from "../state/path-prefix";
import { withTenant } from "../state/tenant";

export interface LiveUpdates {
  /** Whether the service is reachable. */
  isConnected: boolean;
  /** Changes whenever the service stores data. */
  revision: string;
}

/** What the worker sends to the tabs. */
export interface StreamState extends LiveUpdates {
  /** Changes with the state of alerting; null without alerting. */
  alerts: string | null;
  first?: string | null | undefined;
  historySince?: string | undefined;
  damage?: string | undefined;
}

const FALLBACK_INTERVAL_MS = 5000;

export const liveUpdates = signal<LiveUpdates>({ isConnected: true, revision: "" });
/** Separate from `liveUpdates`, so that a change of alerting does not load the data of every chart again. */
export const alertsRevision = signal<string | null>(null);
/** When the first data of the tenant arrived, in seconds since 1970; 0 if that is unknown. */
export const firstArrival = signal(0);
/** While `spanhouse promote` copies the history: the time from which it is complete. */
export const historyStart = signal<string | undefined>(undefined);
/** While files of the store are damaged: a sentence that says which data may be missing. */
export const damageMessage = signal<string | undefined>(undefined);

/** Subscribe to the service. Browsers without shared workers get a new revision every few seconds instead. */
export function startLiveUpdates(): void {
  if (!("SharedWorker" in window)) {
    const revise = (revision: string) => update({ isConnected: true, revision, alerts: revision });
    setInterval(() => revise(String(Date.now())), FALLBACK_INTERVAL_MS);
    return;
  }
  const worker = new SharedWorker(new URL("./live-updates-worker.ts", import.meta.url), {
    type: "module",
    name: browserUrl(withTenant("/api/v1/stream")), // tabs share a worker if its name is equal
  });
  worker.port.onmessage = ({ data }: MessageEvent<StreamState>) => update(data);
}

/** Notify the subscribers of the last revision again, if there is one. */
export function repeatLastUpdate(): void {
  const last = liveUpdates.peek();
  if (last.revision) liveUpdates.value = { ...last };
}

function update({ isConnected, revision, alerts, first, historySince, damage }: StreamState): void {
  const last = liveUpdates.peek();
  if (isConnected !== last.isConnected || revision !== last.revision) liveUpdates.value = { isConnected, revision };
  alertsRevision.value = alerts;
  firstArrival.value = Number(first ?? 0) / 1e9;
  historyStart.value = historySince;
  damageMessage.value = damage;
}
