/** Responses of `/api/v1/checks`. Instants are nanoseconds since 1970, as text. */
import type { ListMeta } from "../alerts/types";

/** The worst first. */
export const STATES = ["down", "partial", "unknown", "up", "paused"] as const;
export type State = (typeof STATES)[number];

export interface Result {
  location: string;
  state: "up" | "down" | "unknown";
  faulty: boolean;
  at: string | null;
  duration_ns: number | null;
  error: string | null;
  message: string | null;
  phase: string | null;
  trace_id: string | null;
}

export interface Check {
  name: string;
  type: string;
  target: string;
  service: string | null;
  source: "file" | "api";
  paused: boolean;
  interval_ns: number;
  labels: Record<string, string>;
  state: State;
  since: string | null;
  locations_total: number;
  locations_up: number;
  duration_ns: { avg: number; min: number; max: number } | null;
  locations: Result[];
  uptime: { "1d": number | null; "30d": number | null };
  certificate_expires: string | null;
  timeline: (State | null)[];
}

export interface ChecksMeta extends ListMeta {
  counts: Record<State, number>;
  locations: string[];
  error: string | null;
  may_write: boolean;
  may_pause: boolean;
  timeline_from: string;
  timeline_step_ns: number;
}

export interface Checks {
  checks: Check[];
  meta: ChecksMeta;
}

export interface LocationSeries {
  location: string;
  duration_ns: (number | null)[];
  phases_ns: Record<string, (number | null)[]>;
}

export interface CheckDetails {
  check: Check;
  times: string[];
  step_ns: number;
  history: Record<Exclude<State, "paused">, (number | null)[]>;
  uptime: number | null;
  series: LocationSeries[];
  failures: Result[];
  meta: ChecksMeta;
}

/** The keys of a check, as in the checks file. */
export type Definition = Record<string, unknown> & { expect?: Record<string, unknown> };
