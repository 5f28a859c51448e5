/**
 * Responses of the API, as far as pages use them; /openapi.json describes all. Instants are nanoseconds since 1970, as
 * text.
 */

export interface Latency {
  p50: number | null;
  p90: number | null;
  p95: number | null;
  p99: number | null;
  max: number | null;
  n: number;
  error: number;
}

export interface Meta {
  rows_read: number;
  elapsed_ms: number;
  freshness: string | null;
  truncated: boolean;
  effective: { from: string; to: string } | null;
  completeness: number | null;
  tier: string | null;
  tiers: string[] | null;
  sampling: { stored: number; adjusted: number } | null;
  live: { from: string; to: string } | null;
}

export interface Rate {
  /** Per second. */
  rate: number;
  /** When counting began, if later than the start of the range. */
  rate_since: string | null;
  /** When counting ended, if the requests stopped. */
  rate_until: string | null;
}

/** Calls to a database or queue, or messages from a queue. */
export interface CallTotals extends Rate {
  calls: number;
  errors: number;
  error_ratio: number;
  latency_ns: Latency;
}

/** The requests of a service or operation. `previous`, `marks` and `slowdown` need the parameter `compare`. */
export interface ComparedRequests extends Rate {
  requests: number;
  errors: number;
  error_ratio: number;
  latency_ns: Latency;
  first_seen: string;
  last_seen: string;
  previous: { requests: number; error_ratio: number; latency_ns: Latency } | null;
  marks: ("failing" | "silent" | "slower" | "new")[] | null;
  slowdown: { before_ns: number; after_ns: number; last_minutes: boolean } | null;
}

export interface Service extends ComparedRequests {
  service: string;
  apdex: number | null;
  team: string | null;
  sparkline: { start: string; step_ns: number; requests: number[] };
}

export interface Services {
  services: Service[];
  environments: string[] | null;
  meta: Meta;
}

export type NodeType = "service" | "database" | "messaging" | "external" | "user";

export interface MapNode {
  name: string;
  type: NodeType;
  requests: number;
  errors: number;
  latency_ns: Latency;
  unmatched: number;
}

export interface MapEdge extends Rate {
  client: string;
  client_type: NodeType;
  server: string;
  server_type: NodeType;
  connection: "rpc" | "messaging" | "database" | "external" | "internal";
  calls: number;
  errors: number;
  retries: number;
  error_ratio: number;
  unmatched: number;
  client_ns: Latency;
  server_ns: Latency;
  gap_ns: Latency;
  exemplars: string[];
}

export interface ServiceMap {
  nodes: MapNode[];
  edges: MapEdge[];
  meta: Meta;
}

export interface TraceSummary {
  trace_id: string;
  root_service: string;
  root_operation: string;
  /** Whether every span that arrived so far has a parent. */
  root_missing: boolean;
  start: string;
  duration_ns: number;
  spans: number;
  errors: number;
  services: string[];
  matching_span: string | null;
  /** The values of the requested columns. */
  values: (string | null)[];
}

export interface Traces {
  traces: TraceSummary[];
  total: number;
  total_exact: boolean;
  cursor: string | null;
  hints: string[];
  meta: Meta;
}

export interface LatencyPoint {
  t: string;
  requests: number;
  errors: number;
  n: number;
  [percentile: `p${number}`]: number | null;
}

export interface LatencySeries {
  group: Record<string, string | null>;
  n: number;
  points: LatencyPoint[];
}

export interface LatencyOverTime {
  series: LatencySeries[];
  step_ns: number;
  /** The relative error of percentiles. */
  error: number;
  meta: Meta;
}

export interface Operation extends ComparedRequests {
  operation: string;
  kind: string;
}

export interface Operations {
  operations: Operation[];
  environments: string[] | null;
  meta: Meta;
}

export interface Metric {
  name: string;
  type: string;
  unit: string;
  description: string;
  monotonic: boolean;
  services: string[];
  services_total: number;
  series: number;
  /** The properties in which metrics of the same name differ. */
  conflicts: ("type" | "unit" | "monotonic")[];
}

export interface Metrics {
  metrics: Metric[];
  total: number;
  meta: Meta;
}

export interface MetricSeries {
  /** `aggregations` are those that the metric type supports; pNN stands for every percentile. */
  metric: { name: string; aggregation: string; aggregations: string[]; value_unit: string; description: string };
  series: { group: Record<string, string | null>; points: { t: string; value: number | string | null }[] }[];
  step_ns: number;
  meta: Meta;
}

/** The totals of all tenants are null for those who may not read the tenant of Spanhouse itself. */
export interface Status {
  /** The addresses at which this process receives OTLP; empty if it does not. */
  receiving: { otlp_http: string; otlp_grpc: string };
  ingest: null | {
    state: string;
    spans: { accepted: Record<string, number>; rejected: Record<string, number>; stored: number | null };
    points: { accepted: Record<string, number>; rejected: Record<string, number>; stored: number | null };
    /** Counts by outcome: accepted, duplicate, or the reason for a rejection. */
    requests: Record<string, number> | null;
    last_refusal: { at: string; transport: string; message: string } | null;
    log: { segments: number; bytes: number; trouble: string | null } | null;
    quarantined: number | null;
    /** `problem` says why the module spanhouse-native cannot be used, and how to install it. */
    native: { available: boolean; problem: string | null };
  };
  store: {
    engine: string;
    spans: number | null;
    traces: number | null;
    bytes_on_disk: number | null;
    newest_span: string | null;
    replicas: Replica[] | null;
    /** Names a shard that is down. */
    problem: string | null;
    history_since: string | null;
  };
}

/** A ClickHouse server of a cluster. The numbers are null while it is down. */
export interface Replica {
  shard: string;
  replica: string;
  is_up: boolean;
  lag_seconds: number | null;
  readonly_tables: number | null;
}
