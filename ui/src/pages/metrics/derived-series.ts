/** Adds the earlier period, the trend and the forecast to the lines of a metric. */
import type { ForecastPoint, Trend, TrendAnswer } from "../../api/schemas";
import type { MetricSeries } from "../../api/types";
import { type ChartProps, type Series, styleSeries } from "../../components/chart-series";
import { finiteOrNull, groupColour, groupName, pointTimes, timeAxis } from "../../components/time-series";

export interface Overlays {
  /** The name of the earlier period, if there is a comparison. */
  earlier: string | undefined;
  trends: readonly Trend[];
  showsLine: boolean;
  showsForecast: boolean;
}

/** Return the lines of a metric, and their times, which continue to the end of the forecast. */
export function metricLines({ series, step_ns }: MetricSeries, overlays: Overlays): Pick<ChartProps, "times" | "coverage" | "series"> {
  const axis = timeAxis(series[0]?.points ?? [], step_ns);
  const future = overlays.showsForecast ? overlays.trends.flatMap(({ forecast }) => pointTimes(forecast ?? [])) : [];
  const times = [...new Set([...axis.times, ...future])].sort((first, second) => first - second);
  const lines = styleSeries(
    series.map(({ group, points }) => ({
      name: groupName(group),
      ...groupColour(group),
      values: points.map((point) => finiteOrNull(point.value)),
    })),
  );
  const references = lines.flatMap(({ name, colour, values }, index) => {
    const { group, points } = series[index]!;
    const trend = overlays.trends.find((candidate) => JSON.stringify(candidate.group) === JSON.stringify(group));
    const derived: Series[] = [];
    if (overlays.earlier) derived.push({ name: overlays.earlier, values: points.map(({ previous }) => finiteOrNull(previous)) });
    if (trend && overlays.showsLine) derived.push(trendLine(trend, times, values));
    if (trend?.forecast && overlays.showsForecast) derived.push(forecastLine(trend, times));
    return derived.map((line) => ({ ...line, name: `${name}, ${line.name}`, colour, derivedFrom: name, isReference: true }));
  });
  return { ...axis, times, series: [...lines, ...references] };
}

/** A straight line and its interval can fall below zero, where the rate of a counter or a latency cannot. */
export function withoutNegativeForecasts(answer: TrendAnswer): TrendAnswer {
  const { type, monotonic } = answer.metric;
  if (!monotonic && !type.endsWith("histogram")) return answer;
  const limit = ({ t, value, low, high }: ForecastPoint) => ({ t, value: Math.max(0, value), low: Math.max(0, low), high: Math.max(0, high) });
  return { ...answer, trends: answer.trends.map((trend) => ({ ...trend, forecast: trend.forecast?.map(limit) ?? null })) };
}

/** The line runs from the first value to the start of the forecast, or else to the last value. */
function trendLine({ line, forecast }: Trend, times: readonly number[], values: Series["values"]): Series {
  const start = times[values.findIndex((value) => value !== null)] ?? Infinity;
  const [end = times[values.findLastIndex((value) => value !== null)] ?? -Infinity] = pointTimes(forecast ?? []);
  const valueAt = (time: number) => (line && time >= start && time <= end ? line.start + line.slope * (time - start) : null);
  return { name: "trend", isEstimate: true, values: times.map(valueAt) };
}

function forecastLine({ forecast }: Trend, times: readonly number[]): Series {
  const pointByTime = new Map(pointTimes(forecast ?? []).map((time, index) => [time, forecast?.[index]]));
  const valuesOf = (name: "value" | "low" | "high") => times.map((time) => pointByTime.get(time)?.[name] ?? null);
  return { name: "forecast", isEstimate: true, values: valuesOf("value"), expected: { low: valuesOf("low"), high: valuesOf("high") } };
}
