/** Responses of the API for databases and statements. */
import type { CallTotals, Latency, Meta } from "../../api/types";

export interface DatabaseCalls extends CallTotals {
  total_ns: number;
}

export interface Caller extends DatabaseCalls {
  service: string;
}

export interface Database extends DatabaseCalls {
  name: string;
  state: "failing" | "slower" | "ok";
  previous_latency_ns: Latency;
  callers: Caller[];
}

export interface DatabaseOverTime {
  database: Database;
  points: { t: string; calls: number; errors: number; latency_ns: Latency }[];
  step_ns: number;
}

export interface Statement extends DatabaseCalls {
  id: string;
  statement: string;
  collection: string | null;
  summary: string | null;
  time_share: number;
  callers: { service: string; calls: number }[];
  q: string;
}

export interface Statements {
  statements: Statement[];
  total: number;
  sample_share: number | null;
  q: string | null;
  meta: Meta & { kept_from: string | null };
}
