/** The panels that show lines over time. */
import { useMemo } from "preact/hooks";

import type { LatencyOverTime, LatencyPoint, MetricSeries } from "../../../api/types";
import { Chart } from "../../../components/chart";
import type { ChartProps, Series } from "../../../components/chart-series";
import { MEASURES } from "../../../components/red-measures";
import {
  createRate,
  finiteOrNull,
  groupColour,
  groupName,
  timeAxis,
  toChartSeries,
} from "../../../components/time-series";
import { formatCount, formatDuration, formatExactRate } from "../../../format";
import { countryOf } from "../../../locations/country-map";
import { link } from "../../../state/location";
import { range, selectTimeRange } from "../../../state/range";
import type { Rows } from "../csv";
import type { LatencyPanel, MetricPanel, PanelOf } from "../types";
import { type Values, expandQuery, expandText } from "../variables";
import type { PanelKind, ViewProps } from "./kind";
import { NoData } from "./no-data";
import { expandQueries, firstQuery, queryLines } from "./promql";
import { SeriesValues } from "./series-values";
import { spanParameters, withSubject } from "./span-selection";
import { unitFormat } from "./units";

/** More lines cannot be told apart, and make the page slow. The CSV file has all. */
const MAX_LINES = 50;

export type Lines = Omit<ChartProps, "title"> & { isTruncated?: boolean };

const MEASURE_TITLES: Readonly<Record<LatencyPanel["measure"], string>> = {
  requests: "Requests per second",
  errors: "Errors per second",
  error_rate: "Error rate",
  latency: "Latency",
  sum: "Sum",
};

export const promqlKind: PanelKind<PanelOf<"promql">, Lines> = {
  defaultTitle: firstQuery,
  async load(panel, values, fetch) {
    const { times, series, footnote } = await queryLines(panel, values, fetch);
    const colour = (labels: Record<string, string>) => (panel.queries.length === 1 ? groupColour(labels) : {});
    const lines = series.map(({ name, labels, values }) => ({ name, values, ...colour(labels) }));
    const namesOnlyLine = panel.queries.some(({ legend }) => legend.includes("{{"));
    return { times, series: lines, footnote, namesOnlyLine, format: unitFormat(panel.unit) };
  },
  View: LinesView,
  toRows,
  expand: expandQueries,
};

export const metricKind: PanelKind<MetricPanel, Lines> = {
  defaultTitle: ({ metric, aggregation }) => (aggregation ? `${metric} (${aggregation})` : metric || "Metric"),
  async load(panel, values, fetch) {
    if (!panel.metric) return { times: [], series: [], format: formatCount };
    const parameters = { ...range.value, ...metricParameters(panel, values), limit: panel.limit };
    const { metric, series, step_ns, meta } = await fetch<MetricSeries>("/api/v1/metrics/query_range", parameters);
    return {
      ...timeAxis(series[0]?.points ?? [], step_ns),
      series: series.map(({ group, points }) => ({
        name: groupName(group),
        country: countryOf(group),
        values: points.map((point) => finiteOrNull(point.value)),
        ...groupColour(group),
      })),
      isTruncated: meta.truncated,
      footnote: meta.refused ?? "",
      format: unitFormat(metric.value_unit),
    };
  },
  View: ShapeView,
  toRows,
  expand(panel, values) {
    const { metric, aggregation, group_by, q } = metricParameters(panel, values);
    return { ...panel, metric, aggregation, group_by, q };
  },
  link(panel, values) {
    const { metric, ...others } = metricParameters(panel, values);
    return link("/metric", { name: metric, ...others });
  },
};

function metricParameters(panel: MetricPanel, values: Values) {
  return {
    metric: expandText(panel.metric, values),
    type: panel.metric_type,
    unit: panel.metric_unit,
    monotonic: panel.monotonic,
    aggregation: expandText(panel.aggregation, values, ""),
    group_by: expandText(panel.group_by, values, ""),
    q: expandQuery(panel.q, values),
  };
}

export const latencyKind: PanelKind<LatencyPanel, Lines> = {
  defaultTitle(panel) {
    const percentiles =
      panel.measure === "latency" ? ` (${panel.percentiles.map((rank) => `p${rank}`).join(", ")})` : "";
    const attribute = panel.measure === "sum" && panel.sum ? ` of ${panel.sum}` : "";
    const title = withSubject(MEASURE_TITLES[panel.measure] + percentiles + attribute, panel);
    return panel.group_by ? `${title} by ${panel.group_by}` : title;
  },
  async load(panel, values, fetch) {
    const response = await fetch<LatencyOverTime>("/api/v1/latency", {
      ...range.value,
      ...spanParameters(panel, values),
      percentiles: panel.percentiles.join(","),
      sum: panel.measure === "sum" ? expandText(panel.sum, values, "") : undefined,
      group_by: expandText(panel.group_by, values, ""),
      by: panel.by,
      limit: panel.limit,
      total: panel.display === "chart" ? undefined : "true",
    });
    return { ...latencyLines(panel, response), isTruncated: response.meta.truncated };
  },
  View: ShapeView,
  toRows,
  expand: (panel, values) => ({
    ...panel,
    ...spanParameters(panel, values),
    group_by: expandText(panel.group_by, values, ""),
    sum: expandText(panel.sum, values, ""),
  }),
};

function latencyLines({ measure, percentiles, display }: LatencyPanel, { series, step_ns }: LatencyOverTime): Lines {
  const axis = timeAxis(series[0]?.points ?? [], step_ns);
  const lines = (value: (point: LatencyPoint) => number | null) =>
    toChartSeries(series, value).map((line, index) => ({ ...line, country: countryOf(series[index]!.group) }));
  if (measure === "error_rate")
    return { ...axis, series: lines(MEASURES.errors.value), format: MEASURES.errors.format };
  const rate = createRate(step_ns);
  if (measure === "sum") {
    if (display !== "chart") return { ...axis, series: lines((point) => point.sum ?? null), format: formatCount };
    return { ...axis, series: lines((point) => (point.sum == null ? null : rate(point.sum, point))), format: formatExactRate };
  }
  if (measure !== "latency") {
    return { ...axis, series: lines((point) => rate(point[measure], point)), format: formatExactRate };
  }
  const isGrouped = Object.keys(series[0]?.group ?? {}).length > 0;
  const byPercentile = percentiles.flatMap((rank) =>
    lines((point) => point[`p${rank}`] ?? null).map((line) =>
      isGrouped && percentiles.length === 1
        ? line
        : { name: isGrouped ? `${line.name} p${rank}` : `p${rank}`, country: line.country, values: line.values },
    ),
  );
  return { ...axis, series: byPercentile, format: formatDuration };
}

function ShapeView(props: ViewProps<LatencyPanel | MetricPanel, Lines>) {
  const { panel, data, title } = props;
  return (
    <>
      {panel.display === "chart" ? <LinesView {...props} /> : <SeriesValues {...data} title={title} display={panel.display} />}
      {data.isTruncated && <small class="quiet">Only the first {panel.limit} groups</small>}
    </>
  );
}

export function LinesView({ data, title, isTable }: ViewProps<unknown, Lines>) {
  const lines = useMemo(() => visibleLines(data.series), [data]);
  if (lines.length === 0) return data.footnote ? <p class="notice caution">{data.footnote}</p> : <NoData />;
  return (
    <>
      <Chart {...data} {...{ title, isTable }} series={lines} onSelect={selectTimeRange} />
      {data.series.length > MAX_LINES && (
        <small class="quiet">
          The highest {MAX_LINES} of {formatCount(data.series.length)} series
        </small>
      )}
    </>
  );
}

/** Return the lines that have values, each with a unique name. */
function visibleLines(series: readonly Series[]): Series[] {
  const present = series.filter(({ values }) => values.some((value) => value !== null));
  const peak = ({ values }: Series) => Math.max(...values.map((value) => value ?? -Infinity));
  const shown =
    present.length > MAX_LINES ? present.toSorted((a, b) => peak(b) - peak(a)).slice(0, MAX_LINES) : present;
  return shown.map((line, index) => {
    const earlier = shown.slice(0, index).filter(({ name }) => name === line.name).length;
    return { ...line, name: earlier ? `${line.name} (${earlier + 1})` : line.name };
  });
}

export function toRows({ times, series }: Lines): Rows {
  return [
    ["time", ...series.map(({ name }) => name)],
    ...times.map((time, index) => [
      new Date(time * 1000).toISOString(),
      ...series.map(({ values }) => values[index] ?? null),
    ]),
  ];
}
