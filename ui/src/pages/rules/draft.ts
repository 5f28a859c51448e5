/** A rule while it is edited. */
import { gaugeUnit } from "../../analyze/gauge";
import { measureTitle } from "../../analyze/measures";
import type { Severity } from "../../api/alert-summary";
import type { Series } from "../../components/chart-series";
import { joinConditions } from "../../filter/conditions";
import type { PanelDraft, PanelOf } from "../dashboards/types";
import { expandQuery } from "../dashboards/variables";

/** The keys of PUT /api/v1/alerts/rules/{name}. While `threshold` is undefined or `name` empty, they are suggested. */
export interface Draft {
  name: string;
  measure: "latency" | "error_rate" | "errors" | "requests" | "promql";
  service: string;
  environment: string;
  operation: string;
  percentile: number;
  window: string;
  query: string;
  unit: string;
  operator: string;
  threshold: number | null | undefined;
  for: string;
  severity: Severity;
  receivers: readonly string[];
  paused: boolean;
}

export const NEW_RULE: Draft = {
  name: "",
  measure: "error_rate",
  service: "",
  environment: "",
  operation: "",
  percentile: 95,
  window: "5m",
  query: "",
  unit: "",
  operator: ">",
  threshold: undefined,
  for: "5m",
  severity: "warning",
  receivers: [],
  paused: false,
};

export const MEASURES = { error_rate: "error rate", errors: "failure rate", requests: "request rate" } as const;
const UNITS = { latency: "s", error_rate: "ratio", errors: "/s", requests: "/s" } as const;
const DEFAULT_THRESHOLDS: Readonly<Record<string, number>> = { s: 0.5, ratio: 0.05 };
/** A rule has no time range, so the variables of charts get the length of its default window. */
const TIME_VALUES = new Map(
  Object.entries({
    __rate_interval: ["5m"],
    __interval: ["5m"],
    __interval_ms: ["300000"],
    __range: ["5m"],
    __range_s: ["300"],
    __range_ms: ["300000"],
  }),
);

export const unitOf = ({ measure, unit }: Draft): string => (measure === "promql" ? unit : UNITS[measure]);

export function suggestName({ measure, percentile, service, environment, operation }: Draft): string {
  if (measure === "promql") return "";
  const words =
    measure === "latency" ? `p${percentile} latency` : MEASURES[measure].replace(/^./, (first) => first.toUpperCase());
  return [words, "of", service || "each service", operation, environment && `in ${environment}`].filter(Boolean).join(" ");
}

/** Return the keys for the API, without those that the measure does not use. */
export function toBody(draft: Draft): object {
  const { service, operation, percentile, window, query, unit, ...common } = draft;
  return { ...common, ...(draft.measure === "promql" ? { query, unit } : { service, operation, percentile, window }) };
}

/** Return a round number that the usual values of all series stay clear of. */
export function suggestThreshold(draft: Draft, series: readonly Series[]): number {
  const medians = series.flatMap(({ values }) => {
    const sorted = values.filter((value) => value !== null).sort((a, b) => a - b);
    return sorted[sorted.length >> 1] ?? [];
  });
  const isLowerLimit = draft.operator.startsWith("<");
  const usual = isLowerLimit ? Math.min(...medians) : Math.max(...medians);
  const fallback = DEFAULT_THRESHOLDS[unitOf(draft)] ?? 1;
  if (!(usual > 0 && usual < Infinity)) return fallback;
  const limit = isLowerLimit
    ? usual / 2
    : unitOf(draft) === "ratio" && usual <= 1
      ? Math.min(usual * 2, (usual + 1) / 2)
      : usual * 2;
  if (draft.measure === "error_rate" && limit >= 1) return fallback; // no rate could exceed it
  return Number((draft.measure === "error_rate" && !isLowerLimit ? Math.max(fallback, limit) : limit).toPrecision(2));
}

/** Return the rules for a chart of spans. Rollups of requests have only services and operations, so others need an analysis. */
export function draftsOfSpans(panel: Partial<PanelOf<"latency">>, environment = ""): Draft[] {
  const { measure = "latency", service = "", operation = "", percentiles = [], q = "", spans = "entry", sum = "", group_by = "", by } = panel;
  const groups = group_by.split(",").map((name) => name.replace(/\|.*/, "").trim());
  const namesRequests = by === "request" && (operation !== "" || groups.includes("operation"));
  const rollupGroups = ["", "service", ...(namesRequests ? ["operation"] : [])];
  const percentile = percentiles.includes(95) ? 95 : (percentiles.at(-1) ?? 95);
  if (measure !== "sum" && !q.trim() && spans === "entry" && groups.every((name) => rollupGroups.includes(name))) {
    const draft: Draft = { ...NEW_RULE, measure, service, environment, operation, percentile };
    return [namesRequests ? forEachRequest(draft) : draft];
  }
  const sums = sum.split(",").map((name) => `sum(${name.trim()})`);
  const measures = { latency: [`p${percentile}(duration)`], requests: ["rate"], errors: ["rate"], error_rate: ["error_ratio"], sum: sums }[measure];
  const filter = measure === "errors" ? joinConditions([q, "status = error"]) : q;
  return draftsOfAnalysis({ service, operation, spans, q: filter, group_by: groups.join(), measures }, environment);
}

/** Return a rule with an alert for each request, such as a route. Only PromQL has the names of requests. */
function forEachRequest(draft: Draft): Draft {
  const { measure, service, environment, operation, percentile, window } = draft;
  const names = Object.entries({ service, environment, request: operation });
  const matchers = names.flatMap(([label, name]) => (name ? `${label}=${JSON.stringify(name)}` : []));
  const labels = environment ? "service, environment, request" : "service, request";
  const rate = (metric: string, ...further: string[]) =>
    `sum by (${labels}) (rate(${metric}{${[...matchers, ...further].join(", ")}}[${window}]))`;
  const requests = rate("spanhouse_service_requests_total");
  const errors = `${rate("spanhouse_service_requests_total", 'status_code="STATUS_CODE_ERROR"')}\nor 0 * ${requests}`;
  const queries = {
    latency: `histogram_quantile(${Number((percentile / 100).toPrecision(10))}, ${rate("spanhouse_service_request_seconds")})`,
    error_rate: `(${errors})\n/ (${requests} > 0)`,
    errors,
    requests,
    promql: draft.query,
  };
  const name = operation ? suggestName(draft) : `${suggestName(draft)} by request`;
  return { ...NEW_RULE, name, measure: "promql", query: queries[measure], unit: unitOf(draft) };
}

/** Return a rule for each query of a chart. */
export function draftsOfQueries(panel: Extract<PanelDraft, { type: "promql" | "gauge" | "geomap" | "table" }>, environment = ""): Draft[] {
  const { title = "", queries = [] } = panel;
  return queries.map(({ expr, legend }, index) => ({
    ...NEW_RULE,
    name:
      queries.length > 1
        ? `${title} (${legend && !legend.includes("{{") ? legend : `query ${index + 1}`})`.trim()
        : title,
    measure: "promql",
    environment,
    query: expandQuery(expr, TIME_VALUES),
    unit: ("unit" in panel && panel.unit) || "",
  }));
}

/** Return a rule for each measure of an analysis, beginning with the one that its chart shows. */
export function draftsOfAnalysis(panel: Partial<PanelOf<"analyze">>, environment = ""): Draft[] {
  const { signal, group_by, q, traces, service, operation, kind, sort, measures = [] } = panel;
  const options = { spans: panel.spans === "entry" && "entry", checks: panel.checks && "true", window: NEW_RULE.window };
  return [...new Set([sort || measures[0] || "count", ...measures])].map((measure) => {
    const parameters = Object.entries({ signal, measure, group_by, q, traces, service, environment, operation, kind, ...options });
    const matchers = parameters.flatMap(([name, value]) => (value ? `${name}=${JSON.stringify(value)}` : []));
    return {
      ...NEW_RULE,
      name: measureTitle(measure) + (group_by ? ` by ${group_by}` : ""),
      measure: "promql",
      environment,
      query: `spanhouse_analyze{${matchers.join(", ")}}`,
      unit: gaugeUnit(measure),
    };
  });
}
