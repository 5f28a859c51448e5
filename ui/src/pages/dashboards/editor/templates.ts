/** The panels with which the editor starts. Each shows something useful for any traces, without further input. */
import { DEFAULT_MIN_PEOPLE } from "../../../analyze/query";
import { COUNTRY_LIMIT } from "../../../locations/country-map";
import type { LatencyPanel, MetricPanel, Panel, PanelOf, Query } from "../types";

const COUNTRY = "geo.country.iso_code";
const REQUESTS = "spanhouse_service_requests_total";
const FAILURES = `${REQUESTS}{status_code="STATUS_CODE_ERROR"}`;

const BASE = { id: "", title: "", description: "", width: 6, height: 6, notes: [] as string[] };
const SPANS = { ...BASE, service: "", operation: "", q: "", spans: "entry" } as const;
const LATENCY: Omit<LatencyPanel, "measure" | "display"> = {
  ...{ ...SPANS, type: "latency", percentiles: [95], sum: "" },
  ...{ group_by: "service", by: "span", limit: 8 },
};
const METRIC: Omit<MetricPanel, "display"> = {
  ...{ ...BASE, type: "metric", metric: "", metric_type: "", metric_unit: "", monotonic: "" },
  ...{ aggregation: "", group_by: "service", q: "", limit: 8 },
};
const ANALYSIS: Omit<PanelOf<"analyze">, "display"> = {
  ...{ ...SPANS, type: "analyze", signal: "spans", spans: "all", kind: "", checks: false, traces: "" },
  ...{ group_by: "service", measures: ["count"], sort: "", order: "desc", limit: 10, compare: false },
  ...{ person: "", min_people: DEFAULT_MIN_PEOPLE },
};
const LOGS = { ...BASE, type: "logs", q: "" } as const;
const PROMQL = { ...BASE, own_metrics: false, min_interval: "", steps: null, time_range: "", time_shift: "" };
const GAUGE = { ...PROMQL, type: "gauge", width: 3, reduce: "last", min: 0 } as const;

export const query = (expr: string, legend = "") => ({ expr, legend, instant: false, min_step: "", step_factor: 1 });
const instantQuery = (expr: string, legend = "") => ({ ...query(expr, legend), instant: true });

export type Shape = "Chart" | "Number" | "Gauge" | "Table" | "World map" | "Heat map" | "Records" | "Patterns";
type Shapes = Partial<Record<Shape, Panel>>;

const shapesOf = (panel: Omit<LatencyPanel, "display"> | typeof METRIC | typeof ANALYSIS): Shapes => ({
  Chart: { ...panel, display: "chart" },
  Number: { ...panel, display: "value", group_by: "", width: 3, height: 3 },
  Table: { ...panel, display: "table" },
  "World map": { ...panel, display: "map", group_by: COUNTRY, limit: panel.type === "analyze" ? COUNTRY_LIMIT : 100 },
});

/** The panels by their data, and then by their shape. */
export const TEMPLATES = {
  Requests: shapesOf({ ...LATENCY, measure: "requests" }),
  "Error rate": shapesOf({ ...LATENCY, measure: "error_rate" }),
  "Errors per second": shapesOf({ ...LATENCY, measure: "errors" }),
  Latency: { ...shapesOf({ ...LATENCY, measure: "latency" }), "Heat map": { ...SPANS, type: "heatmap" } },
  "Sum of an attribute": shapesOf({ ...LATENCY, measure: "sum", spans: "all" }),
  Logs: {
    Chart: { ...LOGS, display: "counts" },
    Records: { ...LOGS, display: "records", width: 12 },
    Patterns: { ...LOGS, display: "patterns", width: 12 },
  },
  Analysis: shapesOf(ANALYSIS),
  Metric: shapesOf(METRIC),
  PromQL: {
    Chart: {
      ...PROMQL,
      type: "promql",
      title: "Requests per second",
      queries: [query(`sum by (service) (rate(${REQUESTS}[$__rate_interval]))`)],
      unit: "/s",
    },
    Number: {
      ...GAUGE,
      display: "value",
      title: "Requests",
      queries: [query(`round(sum(increase(${REQUESTS}[$__range])))`)],
      unit: "",
      max: null,
      thresholds: [],
    },
    Gauge: {
      ...GAUGE,
      display: "gauge",
      title: "Error rate",
      queries: [query(`(sum(increase(${FAILURES}[$__range])) or vector(0)) / sum(increase(${REQUESTS}[$__range]))`)],
      unit: "ratio",
      max: 0.1,
      thresholds: [
        { value: 0.01, level: "warning" },
        { value: 0.05, level: "critical" },
      ],
    },
    Table: {
      ...PROMQL,
      type: "table",
      title: "Requests and errors",
      queries: [
        instantQuery(`round(sum by (service) (increase(${REQUESTS}[$__range])))`, "Requests"),
        instantQuery(`round(sum by (service) (increase(${FAILURES}[$__range])))`, "Errors"),
      ].map((column) => ({ ...column, unit: "" })),
      reduce: "last",
      unit: "",
    },
    "World map": {
      ...PROMQL,
      type: "geomap",
      title: "Requests per second by country",
      queries: [instantQuery(`spanhouse_analyze{measure="rate", spans="entry", group_by="${COUNTRY}"}`)],
      unit: "/s",
      reduce: "last",
    },
  },
  "Service map": { Chart: { ...BASE, type: "service_map", width: 12, height: 8, service: "", depth: 1, group_by: "", q: "" } },
  Peers: { Chart: { ...BASE, type: "topology" } },
  Alerts: { Chart: { ...BASE, type: "alerts", width: 3 } },
  Text: { Chart: { ...BASE, type: "text", title: "Notes", text: "" } },
} satisfies Record<string, Shapes>;

export type Source = keyof typeof TEMPLATES;

export const templatesOf = (source: Source): Shapes => TEMPLATES[source];

/** The fields that tell templates apart. */
const IDENTITY = ["type", "measure", "display"];
/** Fields that keep their meaning in another type of panel. */
const PORTABLE_FIELDS = ["title", "description", "service", "operation", "spans", "unit", "queries", "own_metrics", "min_interval", "steps", "time_range", "time_shift", "notes"];

const fieldsOf = (panel: Panel): Record<string, unknown> => ({ ...panel });

/** Return the data and the shape of a panel. */
export function classify(panel: Panel): readonly [Source, Shape] {
  const all = (Object.keys(TEMPLATES) as Source[]).flatMap((source) =>
    (Object.keys(TEMPLATES[source]) as Shape[]).map((shape) => [source, shape] as const),
  );
  const matches = (template: Panel) => IDENTITY.every((field) => fieldsOf(template)[field] === fieldsOf(panel)[field]);
  return all.find(([source, shape]) => matches(templatesOf(source)[shape]!))!;
}

/**
 * Return a panel of another template with the input of the user, which is whatever differs from the last template.
 * Data that does not have the shape becomes a chart.
 */
export function applyTemplate(panel: Panel, source: Source, shape: Shape): Panel {
  const [lastSource, lastShape] = classify(panel);
  const [current, last] = [fieldsOf(panel), fieldsOf(templatesOf(lastSource)[lastShape]!)];
  const next = fieldsOf(templatesOf(source)[shape] ?? templatesOf(source).Chart!);
  const isEdited = (field: string) => JSON.stringify(current[field]) !== JSON.stringify(last[field]);
  const hasSameData = ("spans" in current && "spans" in next) || (source === lastSource && "q" in next);
  const fields = [
    ...(hasSameData ? Object.keys(current) : PORTABLE_FIELDS).filter(isEdited),
    ...(lastShape === "World map" && shape !== "Number" ? ["group_by"] : []),
    ...(panel.id ? ["id", "width", "height"] : []),
    ...("queries" in panel && isEdited("queries") ? ["title", "unit"] : []),
  ];
  const portable = fields.filter((field) => field in current && field in next);
  const result = {
    ...next,
    ...Object.fromEntries(portable.map((field) => [field, current[field]])),
  } as unknown as Panel;
  if (!portable.includes("queries")) return result;
  // The scale of the template does not fit other queries, and only tables have a unit for each query.
  if (result.type === "gauge") Object.assign(result, { max: null, thresholds: [] });
  if ("queries" in result && result.type !== "table") {
    result.queries = result.queries.map(({ unit, ...others }: Query) => ({ ...query(others.expr), ...others }));
  }
  // A line needs the whole range, and a table lists the series that exist at its end.
  if ("queries" in result && result.type !== panel.type && (result.type === "promql" || result.type === "table")) {
    Object.assign(result, { queries: result.queries.map((each) => ({ ...each, instant: result.type === "table" })) });
  }
  return result;
}
