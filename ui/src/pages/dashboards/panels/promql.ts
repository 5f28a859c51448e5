/** Runs the PromQL queries of panels for the selected time range. */
import type { Fetch } from "../../../api/query";
import { displayName } from "../../../format";
import { rangeBounds } from "../../../state/range";
import type { GaugePanel, PanelOf, Query, QueryPanel } from "../types";
import { type Values, expandQuery, expandText } from "../variables";
import { type Timing, panelBounds, queryTiming, stepTimes, timeValues, timingOf } from "./timing";

const PATH = "/prometheus/api/v1";

const sum = (values: number[]) => values.reduce((total, value) => total + value, 0);
const REDUCERS: Record<GaugePanel["reduce"], (values: number[]) => number> = {
  last: (values) => values.at(-1)!,
  mean: (values) => sum(values) / values.length,
  min: (values) => Math.min(...values),
  max: (values) => Math.max(...values),
  sum,
};

export type Labels = Record<string, string>;
type Sample = [time: number, value: string];

interface Response {
  data:
    | { resultType: "vector" | "matrix"; result: { metric: Labels; value?: Sample; values?: Sample[] }[] }
    | { resultType: "scalar" | "string"; result: Sample };
  warnings?: string[];
}

export interface PromqlSeries {
  /** The index of its query. */
  query: number;
  name: string;
  labels: Labels;
  values: (number | null)[];
}

export interface PromqlResult {
  times: number[];
  series: PromqlSeries[];
  /** The warnings of the queries. */
  footnote: string;
}

export const labelValuesPath = (label: string): string => `${PATH}/label/${encodeURIComponent(label)}/values`;
export const firstQuery = ({ queries }: QueryPanel): string => queries[0]?.expr ?? "";

/** Return a panel with the values of the variables in its queries, unless these read another tenant. */
export function expandQueries<Panel extends QueryPanel>(panel: Panel, values: Values): Panel | undefined {
  if (panel.own_metrics) return undefined;
  const text = (duration: string) => expandText(duration, values);
  const queries = panel.queries.map((query) => ({ ...query, expr: expandQuery(query.expr, values), min_step: text(query.min_step) }));
  const { min_interval, time_range, time_shift } = panel;
  return { ...panel, queries, min_interval: text(min_interval), time_range: text(time_range), time_shift: text(time_shift) };
}

/** Evaluate queries at each step. Steps are multiples of their length, so that a refresh does not move the points. */
export function queryRange(
  queries: readonly Query[],
  values: Values,
  fetch: Fetch,
  bounds = rangeBounds(),
  step?: number,
): Promise<PromqlResult> {
  const timing = timingOf(rangeBounds());
  return evaluate(queries, values, fetch, () => timing, stepTimes(bounds, step ?? timing.step));
}

/** Evaluate the queries of a chart. They share the shortest of their steps, but each has its own `$__interval`. */
export function queryLines(panel: QueryPanel, values: Values, fetch: Fetch): Promise<PromqlResult> {
  const bounds = panelBounds(panel, values);
  const timing = (query: Query) => queryTiming(panel, query, values, bounds);
  const lines = panel.queries.filter(({ instant }) => !instant);
  const step = Math.min(...(lines.length ? lines : panel.queries).map((query) => timing(query).step));
  return evaluate(panel.queries, values, fetch, timing, stepTimes(bounds, step));
}

/** Return the series of a panel, each with the one value that its calculation makes of the time range. */
export async function queryValues(panel: PanelOf<"gauge" | "geomap" | "table">, values: Values, fetch: Fetch) {
  const bounds = panelBounds(panel, values);
  const results = panel.queries.map(async (query, index) => {
    const timing = queryTiming(panel, query, values, bounds);
    // As in Grafana, the steps begin with the one that contains the start.
    const times = stepTimes([Math.floor(bounds[0] / timing.step) * timing.step, bounds[1]], timing.step);
    // The last step can be hours old. So the end counts too, unless the panel asks for whole steps.
    const needsEnd = panel.reduce === "last" && !query.min_step && !panel.min_interval;
    const variants = !query.instant && needsEnd ? [query, { ...query, instant: true }] : [query];
    const { series } = await evaluate(variants, values, fetch, () => timing, times, panel.queries.length > 1);
    const joined = new Map<string, PromqlSeries>();
    for (const part of series) {
      const key = JSON.stringify(part.labels);
      joined.set(key, { ...part, values: [...(joined.get(key)?.values ?? []), ...part.values] });
    }
    return [...joined.values()].map(({ name, labels, values }) => {
      const present = values.filter((value) => value !== null);
      return { query: index, name, labels, value: present.length ? REDUCERS[panel.reduce](present) : null };
    });
  });
  return (await Promise.all(results)).flat();
}

/** The value of an instant query is that at the end of the time range, and stands at the last of `times`. */
async function evaluate(
  queries: readonly Query[],
  values: Values,
  fetch: Fetch,
  timing: (query: Query) => Timing,
  { times, step }: { times: number[]; step: number },
  hasSeveralQueries = queries.length > 1,
): Promise<PromqlResult> {
  const warnings = new Set<string>();
  const [start, end] = [times[0]!, times.at(-1)!];
  const series = queries.map(async (definition, index) => {
    const { expr, legend, instant } = definition;
    if (!expr.trim()) return [];
    const query = expandQuery(expr, new Map([...values, ...timeValues(timing(definition))]));
    const answer = await (instant
      ? fetch<Response>(`${PATH}/query`, { query, time: Math.ceil(timing(definition).bounds[1]) })
      : fetch<Response>(`${PATH}/query_range`, { query, start, end, step }));
    for (const warning of answer.warnings ?? []) warnings.add(warning);
    return samplesOf(answer.data).map(({ labels, samples }) => {
      const byTime = new Map(samples.map(([time, value]) => [instant ? end : time, value]));
      const name = seriesName(expandText(legend, values), labels) || (hasSeveralQueries ? expr : "value");
      return { query: index, name, labels, values: times.map((time) => finiteNumber(byTime.get(time))) };
    });
  });
  return { times, series: (await Promise.all(series)).flat(), footnote: [...warnings].join(" ") };
}

function samplesOf(data: Response["data"]): { labels: Labels; samples: Sample[] }[] {
  switch (data.resultType) {
    case "vector":
    case "matrix":
      return data.result.map(({ metric, value, values }) => ({
        labels: metric,
        samples: values ?? (value ? [value] : []),
      }));
    default:
      return [{ labels: {}, samples: [data.result] }];
  }
}

/** Fill in `{{label}}`. Without a template, name a series by the value of its only label, or by all labels. */
function seriesName(template: string, labels: Labels): string {
  const byName = new Map(Object.entries(labels));
  const pairs = [...byName].filter(([label]) => label !== "__name__");
  const name = template
    ? template.replace(/\{\{\s*(.*?)\s*\}\}/g, (_, label: string) => byName.get(label) ?? "").trim()
    : pairs.map(([label, value]) => (pairs.length > 1 ? `${label}=${value}` : value)).join(", ");
  return name ? displayName(name) : (byName.get("__name__") ?? "");
}

function finiteNumber(text: string | undefined): number | null {
  return Number.isFinite(Number(text)) ? Number(text) : null;
}
