/** Responses of `/api/v1/nodes`, `fleet` and `primary`. Instants are nanoseconds since 1970, as text. */
import type { ListMeta } from "../alerts/types";

export type NodeStatus = "down" | "not_reporting" | "unhealthy" | "degraded" | "healthy" | "stopped";

export const RESOURCES = [
  ["cpu", "CPU"],
  ["memory", "Memory"],
  ["disk", "Disk"],
] as const;
type ByResource<T> = Record<(typeof RESOURCES)[number][0], T | null>;

export interface Place {
  region: string;
  zone: string;
}

export interface Node extends Place, ByResource<number> {
  id: string;
  name: string;
  status: NodeStatus;
  reasons: string[];
  location: string;
  address: string;
  os: string;
  version: string;
  collector: string;
  last_report: string;
  watchers: { id: string; name: string; location: string; reachable: boolean | null; at: string }[];
}

export interface NodeDetails extends Node {
  history: ({ at: string } & ByResource<number>)[];
}

export interface Nodes {
  nodes: Node[];
  statuses: Record<NodeStatus, number>;
  meta: ListMeta;
}

export type Distribution = Record<"min" | "p50" | "p90" | "max", number>;

export interface Group extends Place, ByResource<Distribution> {
  status: string;
  nodes_total: number;
  nodes: Record<NodeStatus, number>;
  checks: Record<string, number>;
  is_local: boolean;
  at: string;
  is_old: boolean;
  url: string | null;
}

export interface Link {
  source: Place;
  target: Place;
  watchers: number;
  reachable: number;
  duration_ns: number | null;
}

export interface Fleet {
  groups: Group[];
  links: Link[];
}

export interface Member {
  name: string;
  url: string;
  role: string;
  reachable: boolean;
  voting: boolean;
  votes_for: string | null;
  last_seen: string | null;
  error: string | null;
}

export interface Primary {
  state: "single" | "primary" | "standby" | "no primary";
  member: string | null;
  primary: string | null;
  epoch: number | null;
  since: string | null;
  majority: number;
  members: Member[];
}
