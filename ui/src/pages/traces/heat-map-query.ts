import { type QueryResult, useQuery } from "../../api/query";
import type { HeatmapAnswer } from "../../api/schemas";
import { range } from "../../state/range";
import { extractScope, requestsOnly } from "../../filter/conditions";

/** The heat map, and the filter for the spans that it counts. */
interface HeatMapQuery extends QueryResult<HeatmapAnswer> {
  filter: string;
  /** The same as parameters. */
  selection: ReturnType<typeof extractScope> & { spans: "entry" | "all" };
}

/** Load the heat map of the requests that match a filter, or of all matching spans if none is a request. */
export function useHeatMap(filter: string): HeatMapQuery {
  const path = "/api/v1/latency/heatmap";
  const scope = extractScope(filter);
  const parameters = { ...range.value, ...scope, scale: 1, exemplars: "false" };
  const requestsQuery = useQuery<HeatmapAnswer>(path, { ...parameters, spans: "entry" });
  const hasNoRequests = !requestsQuery.isLoading && requestsQuery.data?.rows.length === 0;
  const allSpansQuery = useQuery<HeatmapAnswer>(hasNoRequests ? path : "", { ...parameters, spans: "all" });
  if (hasNoRequests) return { ...allSpansQuery, filter, selection: { ...scope, spans: "all" } };
  return { ...requestsQuery, filter: requestsOnly(filter), selection: { ...scope, spans: "entry" } };
}
