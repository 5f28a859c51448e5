import type { InsightEntry } from "../../api/schemas";
import { Badge } from "../../components/badge";
import { Chart } from "../../components/chart";
import type { ChartProps, Series } from "../../components/chart-series";
import { formatPercent, formatTime, metricFormat } from "../../format";
import { link } from "../../state/location";
import { timeRangeParameters } from "../../state/range";

const HOUR = 3600;
const DAY = 24 * HOUR;
const MAX_FORECAST_HOURS = 30 * 24;
const KINDS = { capacity: "Capacity", leak: "Leak", trend: "Trend", unusual: "Unusual" };

const seconds = (ns: string | null) => Math.round(Number(ns) / 1e9);
const isForecast = ({ kind }: InsightEntry) => kind === "capacity" || kind === "leak";

export function Entry({ entry }: { entry: InsightEntry }) {
  const chart = buildChart(entry);
  return (
    <article class="card insight" aria-label={entry.title}>
      <div class="insight-text">
        <p class="quiet">
          <Badge tone="info">{KINDS[entry.kind]}</Badge>{" "}
          {entry.kind === "unusual" && `${formatTime(entry.start)} – ${formatTime(entry.end!)}`}
        </p>
        <h2>{entry.title}</h2>
        <p>{entry.summary}</p>
        <strong>{entry.recommendation}</strong>
        <div class="tools">
          <Links entry={entry} historyStart={chart.times[0]!} />
        </div>
      </div>
      <Chart {...chart} />
    </article>
  );
}

function Links({ entry, historyStart }: { entry: InsightEntry; historyStart: number }) {
  const { service, node, region } = entry.subject;
  if (region) return <a href={link("/network")}>Show regions</a>;
  if (node) return <a href={link("/network", { node })}>Show host</a>;
  if (!service) return null;
  const [start, end] = [seconds(entry.start), seconds(entry.end)];
  const servicePath = `/services/${encodeURIComponent(service)}`;
  if (isForecast(entry)) {
    return (
      <a href={link(servicePath, { view: "instances", ...timeRangeParameters(historyStart, start) })}>Show instances</a>
    );
  }
  // A period is compared with the same hours of an earlier day, and the last day of a trend with the day before it.
  let [from, offset] = [start, Math.ceil((end - start) / DAY) * DAY];
  if (entry.kind === "trend") {
    from = end - DAY;
    offset = from - Math.max(historyStart, start - DAY);
  }
  const baseline = timeRangeParameters(from - offset, end - offset);
  const comparison = { ...timeRangeParameters(from, end), baseline_from: baseline.from, baseline_to: baseline.to };
  return (
    <>
      <a href={link(servicePath, timeRangeParameters(start, end))}>Show service</a>
      <a href={link("/explain", { service, ...comparison })}>Explain</a>
    </>
  );
}

function buildChart(entry: InsightEntry): ChartProps {
  const { measure, unit, value, reference } = entry;
  const { low, high } = entry.chart;
  const first = entry.chart.values.findIndex((hourly) => hourly !== null);
  const values = entry.chart.values.slice(first);
  const [from, to] = [seconds(entry.start), seconds(entry.end)];
  const line: Series = { name: measure, values };
  if (low && high) line.expected = { low: low.slice(first), high: high.slice(first) };
  const series = [line];
  if (isForecast(entry) && reference !== null && to > from) {
    const hoursLeft = (to - from) / HOUR;
    const length = Math.min(Math.ceil(hoursLeft), MAX_FORECAST_HOURS);
    const forecast = Array.from({ length }, (_, hour) => value + ((reference - value) * hour) / hoursLeft);
    const style = { derivedFrom: measure, isReference: true, isEstimate: true };
    series.push({ name: "forecast", values: [...values.map(() => null), ...forecast], ...style });
  }
  const chart: ChartProps = {
    title: isForecast(entry) ? `Used ${measure}` : `Hourly ${measure}`,
    format: unit === "ratio" ? formatPercent : metricFormat(unit).format,
    times: series.at(-1)!.values.map((_, hour) => seconds(entry.chart.start) + (first + hour) * HOUR),
    series,
    height: 130,
    showsOutliers: entry.kind === "unusual",
  };
  if (isForecast(entry) && reference !== null) chart.threshold = { value: reference };
  if (entry.kind === "unusual") chart.markers = [{ name: "Unusual", severity: "warning", from, to }];
  return chart;
}
