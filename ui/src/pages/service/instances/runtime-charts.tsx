import { MIN_PAUSE_MS } from "../../../analyze/query";
import { type QueryResult, useQuery } from "../../../api/query";
import type { Metric, MetricSeries, Metrics } from "../../../api/types";
import { Chart, ChartPlaceholder } from "../../../components/chart";
import type { Series } from "../../../components/chart-series";
import { ErrorNotice, QueryContent } from "../../../components/query-content";
import { finiteOrNull, groupName, timeAxis } from "../../../components/time-series";
import { joinConditions } from "../../../filter/conditions";
import { range, selectTimeRange } from "../../../state/range";
import { unitFormat } from "../../dashboards/panels/units";
import { type RuntimeMeasure, SERIES_FILTERS, TOPICS, UNITS } from "./runtime-metrics";

interface Lines {
  selection: { q: string; group_by: string; limit: number };
  lineStyle: (name: string) => Partial<Series>;
}

/** A chart for each runtime metric that a service sends, and how to get the others. */
export function RuntimeCharts({ query, ...lines }: Lines & { query: QueryResult<Metrics> }) {
  const metrics = new Map(query.data?.metrics.map((metric) => [metric.name, metric]));
  const findMetric = ({ names }: RuntimeMeasure) => names.map((name) => metrics.get(name)).find(Boolean);
  const measures = Object.values(TOPICS).flat().filter(findMetric);
  const missing = Object.keys(TOPICS).filter((topic) => !TOPICS[topic]!.some(findMetric));
  return (
    <QueryContent query={query}>
      {({ cursor }) => (
        <section class="charts runtime-charts" aria-label="Runtime">
          {measures.map((measure) => (
            <RuntimeChart key={measure.title} {...measure} metric={findMetric(measure)!} {...lines} />
          ))}
          {cursor && <p class="notice">Only the first 1,000 metrics of this service were searched.</p>}
          {missing.length > 0 && (
            <details open={measures.length === 0}>
              <summary>How to get the missing metrics: {missing.join(", ")}</summary>
              <ul>
                <li>Python: install ./instrumentation[all], and start the program with spanhouse-run.</li>
                <li>Java: use OpenTelemetry's Java agent.</li>
                <li>Go: start the packages runtime and host of go.opentelemetry.io/contrib/instrumentation.</li>
                <li>Node.js: add @opentelemetry/instrumentation-runtime-node and @opentelemetry/host-metrics.</li>
                <li>.NET: add OpenTelemetry.Instrumentation.Runtime and OpenTelemetry.Instrumentation.Process.</li>
                <li>Connection pools: instrument the pool's library, or send db.client.connection.count.</li>
                <li>Caches: send cache.size, and cache.gets with the attribute result (hit or miss).</li>
              </ul>
            </details>
          )}
        </section>
      )}
    </QueryContent>
  );
}

function RuntimeChart({ title, reading, metric, selection, lineStyle }: Lines & RuntimeMeasure & { metric: Metric }) {
  const { name, type, unit } = metric;
  const parameters = {
    ...range.value,
    ...selection,
    ...{ metric: name, type, unit, monotonic: type === "sum" ? String(metric.monotonic) : undefined },
    q: joinConditions([selection.q, SERIES_FILTERS[name] ?? ""]),
    // The sum of a counter or a histogram is its increase in a step. But .NET and Python send some levels as counters.
    aggregation: reading === "max" ? "max" : "sum",
    over_time: reading ? undefined : "avg",
  };
  const { data, error } = useQuery<MetricSeries>("/api/v1/metrics/query_range", parameters, {
    minPauseMs: MIN_PAUSE_MS,
  });
  if (error) return <ErrorNotice error={error} />;
  if (!data) return <ChartPlaceholder title={title} />;
  if (!data.series[0]) return null;

  const [divisor, suffix] = reading === "rate" ? [data.step_ns / 1e9, "/s"] : [1, ""];
  const series = data.series.map(({ group, points }) => ({
    name: groupName(group),
    values: points.map(({ value }) => finiteOrNull(value)).map((value) => value && value / divisor),
    ...lineStyle(groupName(group)),
  }));
  const format = unitFormat(name.endsWith(".utilization") ? "ratio" : (UNITS[name] ?? unit) + suffix);
  const footnote = data.meta.truncated ? `${name}, the highest ${series.length} instances` : name;
  const axis = timeAxis(data.series[0].points, data.step_ns);
  return <Chart {...axis} {...{ title, series, format, footnote }} onSelect={selectTimeRange} />;
}
