/** Responses of the API that only the map uses. */
import type { Latency, MapEdge, Meta, NodeType } from "../../api/types";

interface Calls {
  calls: number;
  errors: number;
  client_ns: Latency;
  server_ns: Latency;
  gap_ns: Latency;
}

export interface EdgeOverTime {
  series: (Calls & { connection: MapEdge["connection"]; points: (Calls & { t: string })[] })[];
  step_ns: number;
  meta: Meta;
}

interface Versions {
  client: string[];
  server: string[];
}

export interface EdgeOccurrence {
  edge: MapEdge;
  minute: string;
  trace: string;
  versions: Versions;
}

export interface Change {
  measure: string;
  before: number;
  after: number;
}

export interface ChangedEdge {
  before: MapEdge;
  after: MapEdge;
  changes: Change[];
  versions_before: Versions;
  versions_after: Versions;
}

export interface MapDiff {
  new: EdgeOccurrence[];
  gone: EdgeOccurrence[];
  changed: ChangedEdge[];
  unchanged: number;
  not_compared: number;
  base: { from: string; to: string };
  meta: Meta;
}

export interface TopologyNode {
  name: string;
  type: NodeType;
  services: string[];
  location: { region: string | null; zone: string | null; host: string | null };
  status: "healthy" | "degraded" | "unhealthy" | "unknown";
  reasons: string[];
  last_seen: string | null;
  requests: number;
  latency_ns: Latency;
}

export interface Region {
  region: string | null;
  status: "healthy" | "degraded" | "critical";
  total_peers: number;
  healthy_peers: number;
  connectivity: number;
  cross_region_health: number | null;
}

/** The instances of services and their regions. */
export interface Topology {
  nodes: TopologyNode[];
  regions: Region[];
  partitions: { parts: string[][]; last_minute: string }[];
}
