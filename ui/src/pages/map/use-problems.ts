import { useMemo } from "preact/hooks";

import { alertSummary, nodeSeverity } from "../../api/alert-summary";
import type { QueryParameters } from "../../api/client";
import { useQuery } from "../../api/query";
import type { Services } from "../../api/types";
import { parseDuration } from "../../state/instant";
import type { Queues } from "../queues/types";
import { type MarkedService, useMarkedServices } from "../services/marked-services";
import { hasMark, hasStopped } from "../services/marks";
import { type Graph, withProblems } from "./graph";
import type { MapSlowdowns } from "./types";

/** A slowdown needs minutes of data, so it is loaded less often than the map. */
const PAUSE_MS = 30_000;

/**
 * Add alerts, slowdowns and the marks of services to a map. They are loaded after it, so that they do not delay it.
 * `request`: the parameters of the map. Groups and filtered traces have no usual latency.
 */
export function useProblems(map: Graph, request: QueryParameters, options: { refetchOnUpdate?: boolean } = {}) {
  const { from, to, at, window, group_by, q } = request;
  const path = group_by || q || !map.nodes.length ? "" : "/api/v1/service-map/slowdowns";
  const pace = { ...options, minPauseMs: PAUSE_MS };
  const query = useQuery<MapSlowdowns>(path, { from, to, at, window }, pace);
  const period = at ? { from: String(BigInt(String(at)) - BigInt(parseDuration(String(window)) * 1e9)), to: at } : { from, to };
  const list = useQuery<Services>(path && "/api/v1/services", { ...period, compare: "true" }, pace);
  const hasQueues = map.edges.some(({ connection }) => connection === "messaging");
  const queues = useQuery<Queues>(path && hasQueues ? "/api/v1/queues" : "", period, pace);
  const services = useMarkedServices(path && !list.isLoading ? list.data : undefined, queues.isLoading ? undefined : queues.data?.queues);
  const slowdowns = path && !query.isLoading ? query.data : undefined;
  const graph = useMemo(() => withMarks(withProblems(map, slowdowns, nodeSeverity), services), [map, slowdowns, services, alertSummary.value]);
  return { graph, isCompared: path !== "", isLoading: path !== "" && query.isLoading, error: query.error };
}

/** Mark the services that are silent or delayed, as their list does. */
export function withMarks(graph: Graph, services: readonly MarkedService[]): Graph {
  const marked = services.filter((row) => hasStopped(row) || hasMark(row, "delayed"));
  if (!marked.length) return graph; // the same object saves drawing a large map again
  const marks = new Map(marked.map((row) => [row.service, { isSilent: hasStopped(row), isDelayed: hasMark(row, "delayed") }]));
  return { ...graph, nodes: graph.nodes.map((node) => (node.type === "service" ? { ...node, ...marks.get(node.name) } : node)) };
}
