/** The responses of the alerting API. Instants are nanoseconds since 1970, as text. */
import type { Severity } from "../../api/alert-summary";

export type Labels = Record<string, string>;

export interface ListMeta {
  total: number;
  truncated: boolean;
}

export interface Alert {
  fingerprint: string;
  name: string;
  state: "pending" | "firing" | "acknowledged" | "resolved";
  severity: Severity;
  started: string;
  fired: string | null;
  ended: string | null;
  value: number | null;
  labels: Labels;
  annotations: Labels;
  incident: string | null;
  /** Key of the rule group; null if another program sent the alert. */
  group: string | null;
  generator_url: string;
  flapping: boolean;
  silenced_by: string[];
  inhibited_by: string[];
  muted_by: string[];
}

export interface Cause {
  node: string;
  summary: string;
  traces: string[];
  candidates: { node: string; share: number }[];
  changes: { service: string; version: string; since: string }[];
  new_edges: { client: string; server: string }[];
}

export interface Incident {
  id: string;
  status: "firing" | "acknowledged" | "resolved";
  /** Open, but none of its alerts fires. */
  recovering: boolean;
  severity: Severity;
  title: string;
  started: string;
  ended: string | null;
  alerts: number;
  services: string[];
  acknowledged: { by: string; comment: string; until: string } | null;
  cause: Cause | null;
  merged_into: string | null;
}

export interface IncidentDetails {
  incident: Incident;
  alerts: Alert[];
  /** Incidents of the 24 hours before it with one of its alerts. */
  earlier: Incident[];
  history: { at: string; text: string }[];
  notifications: Notification[];
  truncated: boolean;
}

export interface Notification {
  id: string;
  receiver: string;
  reason: string;
  status: "firing" | "resolved";
  outcome: "due" | "delivered" | "failed" | "superseded" | "skipped";
  not_sent_because: string | null;
  failing: boolean;
  title: string;
  created: string;
  alert_names: string[];
  incidents: string[];
  attempts: { integration: string; at: string; delivered: boolean; response: string }[];
}

export interface Rule {
  id: string;
  name: string;
  type: "alert" | "record";
  expr: string;
  for_ns: number;
  labels: Labels;
  health: "ok" | "no data" | "error" | "unknown";
  error: string | null;
  value: number | null;
  nearness: number | null;
  firing: number;
  pending: number;
}

export interface RuleGroup {
  key: string;
  name: string;
  source: string;
  interval_ns: number;
  paused: boolean;
  behind: boolean;
  rules: Rule[];
}

export interface Replay {
  alerts: Alert[];
  total_notifications: number;
  errors: string[];
  meta: ListMeta;
}

export interface Objective {
  name: string;
  objective: number;
  window_ns: number;
  remaining: number;
  burn_rates: Record<string, number | null>;
}

export interface Matcher {
  name: string;
  value: string;
  isRegex: boolean;
  isEqual: boolean;
}

/** In the format of Alertmanager, with instants in RFC 3339. */
export interface Silence {
  id: string;
  matchers: Matcher[];
  startsAt: string;
  endsAt: string;
  createdBy: string;
  comment: string;
  status: { state: "active" | "pending" | "expired" };
}
