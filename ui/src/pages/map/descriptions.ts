/** Descriptions of map nodes and edges, for labels, tooltips and screen readers. */
import type { MapEdge, MapNode, NodeType } from "../../api/types";
import { ratePeriod } from "../../components/rate";
import {
  displayName,
  formatCount,
  formatDuration,
  formatPercent,
  plural,
  formatRate,
} from "../../format";

export const NODE_TYPE_NAMES: Readonly<Record<NodeType, string>> = {
  service: "service",
  database: "database",
  messaging: "queue",
  external: "external",
  user: "users",
};

/** Pairs of a name and a value. */
export type Facts = readonly (readonly [string, string])[];

export function nodeFacts(node: MapNode): Facts {
  const { p50, p95, p99 } = node.latency_ns;
  return [
    [node.type === "service" ? "Requests" : "Incoming calls", formatCount(node.requests)],
    ["Failed", formatPercent(node.requests ? node.errors / node.requests : 0)],
    ["p50, p95, p99", [p50, p95, p99].map(formatDuration).join(", ")],
  ];
}

export function edgeFacts(edge: MapEdge): Facts {
  const { client_ns, server_ns, gap_ns } = edge;
  const facts: Facts = [
    [
      "Calls",
      `${formatCount(edge.calls)}, ${formatRate(edge.rate)} ${ratePeriod(edge)}`.trim(),
    ],
    ["Failed", formatPercent(edge.error_ratio)],
    ["Caller p95", formatDuration(client_ns.p95)],
    ["Callee p95", formatDuration(server_ns.p95)],
    [`${waitName(edge)} p95`, formatDuration(gap_ns.p95)],
  ];
  return facts.filter(([, value]) => value !== "–");
}

export const waitName = (edge: Pick<MapEdge, "connection">) =>
  edge.connection === "messaging" ? "Queue wait" : "Network wait";

export const edgeName = (edge: MapEdge) => `${displayName(edge.client)} → ${displayName(edge.server)}`;

export const describe = (name: string, facts: Facts) => `${name}: ${facts.map((fact) => fact.join(" ")).join("; ")}`;

/** Return the text below the name of a node. */
export function nodeSummary(node: MapNode): string {
  const ratio = node.errors / Math.max(1, node.requests);
  const isFailing = ratio >= 0.0005;
  if (node.type === "service") {
    return isFailing
      ? `${formatPercent(ratio)} of ${formatCount(node.requests)} failed`
      : shortCount(node.requests, "request");
  }
  if (node.type === "user") return NODE_TYPE_NAMES.user;
  return `${NODE_TYPE_NAMES[node.type]} · ${isFailing ? `${formatPercent(ratio)} failed` : shortCount(node.requests, "call")}`;
}

/** Format a number with a noun in the little space of a node. */
const shortCount = (count: number, noun: string) => (count < 1000 ? plural(count, noun) : `${formatCount(count)} ${noun}s`);
