/** Responses of the API for queues. */
import type { CallTotals, Latency } from "../../api/types";

/** A service, or another queue that messages come from or move to. */
export interface Participant {
  name: string;
  type: "service" | "messaging";
}

export interface Producer extends Participant, CallTotals {}

export interface Consumer extends Participant, CallTotals {
  wait_ns: Latency;
  behind_ns: number | null;
  last_seen: string;
}

export type NoEstimate = "no_producers" | "no_consumers" | "no_wait_times" | "more_received" | "temporary";

export interface Backlog {
  messages: number | null;
  /** Null for an estimate. */
  metric: string | null;
  no_estimate: NoEstimate | null;
}

export interface Queue {
  name: string;
  state: "stalled" | "behind" | "growing" | "ok" | "unknown";
  behind_ns: number | null;
  wait_ns: Latency;
  backlog: Backlog;
  producers: Producer[];
  consumers: Consumer[];
}

export interface Queues {
  queues: Queue[];
}

export interface QueueOverTime {
  queue: Queue;
  times: string[];
  sent: number[];
  consumers: (Participant & { received: number[]; wait_p95_ns: (number | null)[] })[];
  backlog: { group: string | null; messages: (number | null)[] }[];
  step_ns: number;
}
