/** The generated types of the API that several pages use, and types derived from them. */
import type { Dashboard, Edge, Node, Operation, Producer, Status as StatusAnswer } from "./schemas";

export type {
  CatalogueAnswer as Metrics,
  Edge as MapEdge,
  Latency,
  LatencyAnswer as LatencyOverTime,
  MatchingTrace as TraceSummary,
  Meta,
  MetricEntry as Metric,
  MetricsRangeAnswer as MetricSeries,
  Node as MapNode,
  Operation,
  OperationsAnswer as Operations,
  Point as LatencyPoint,
  ReplicaStatus as Replica,
  Series as LatencySeries,
  Service,
  ServiceMap,
  ServicesAnswer as Services,
  TracesAnswer as Traces,
} from "./schemas";

export type NodeType = Node["type"];
export type Rate = Pick<Edge, "rate" | "rate_since" | "rate_until">;

/** Calls to a database or queue, or messages from a queue. */
export type CallTotals = Omit<Producer, "name" | "type">;

/** The requests of a service or operation. */
export type ComparedRequests = Omit<Operation, "operation" | "kind" | "role" | "span_names">;

/**
 * The OpenAPI document does not describe `ingest`. The totals of all tenants are null for users who may not read the
 * tenant of Spanhouse itself.
 */
export interface Status extends StatusAnswer {
  ingest: null | {
    state: string;
    spans: { accepted: Record<string, number>; rejected: Record<string, number>; stored: number | null };
    points: { accepted: Record<string, number>; rejected: Record<string, number>; stored: number | null };
    records: { accepted: Record<string, number>; rejected: Record<string, number>; stored: number | null };
    /** Counts by outcome: accepted, duplicate, or the reason for a rejection. */
    requests: Record<string, number> | null;
    last_refusal: { at: string; transport: string; message: string } | null;
    log: { segments: number; bytes: number; trouble: string | null } | null;
    quarantined: number | null;
  };
}

export type Panel = Dashboard["panels"][number];
export type PanelOf<Type extends Panel["type"]> = Extract<Panel, { type: Type }>;

/** A panel without the fields for which the service has defaults. */
export type PanelDraft = { [Type in Panel["type"]]: Partial<PanelOf<Type>> & { type: Type } }[Panel["type"]];
