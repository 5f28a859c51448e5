/** Charts that compare the versions of a service, or two periods. */
import type { LatencyOverTime, LatencyPoint } from "../../api/types";
import type { ChartProps, Series } from "../../components/chart-series";
import { MEASURES, measureChart } from "../../components/red-measures";
import { formatPercent, plural } from "../../format";
import { type EarlierPeriod, alignEarlierPoints } from "./earlier-period";
import { VERSION, versionName } from "./versions";

export type MeasureName = keyof typeof MEASURES;

const LINE_NAMES = { latency: "p95", errors: "Error rate", requests: "Requests" };
const PERCENTILES = ["p50", "p95", "p99"] as const;

/** Return a chart with a line for each of some versions. `data` is grouped by version. */
export function versionChart(measure: MeasureName, data: LatencyOverTime, versions: readonly string[]): ChartProps {
  const series = versions.flatMap((version) =>
    data.series
      .filter(({ group }) => group[VERSION] === version)
      .map((line) => ({ ...line, group: { version: versionName(version) } })),
  );
  return measureChart(MEASURES[measure], { ...data, series });
}

/** Return a chart of all requests, with a grey line for an earlier period. Latency has several percentiles. */
export function periodChart(
  measure: MeasureName,
  current: LatencyOverTime,
  earlier: LatencyOverTime | undefined,
  { name, offset }: EarlierPeriod,
): ChartProps {
  const chart = measureChart(MEASURES[measure], current);
  const points = current.series[0]?.points ?? [];
  const lines: Series[] =
    measure === "latency"
      ? PERCENTILES.map((name) => ({ name, values: points.map((point) => point[name] ?? null) }))
      : chart.series.map((line) => ({ ...line, name: LINE_NAMES[measure] }));
  const earlierValues = earlier
    ? alignEarlierPoints(current, earlier, offset).map((point) =>
        point ? MEASURES[measure].value(point, earlier.step_ns) : null,
      )
    : points.map(() => null);
  return {
    ...chart,
    series: [...lines, { name: `${LINE_NAMES[measure]}, ${name}`, values: earlierValues, isReference: true }],
    notes: points.map((point) => pointNote(point, measure === "latency" ? current.error : 0)),
  };
}

export function comparisonTitle(measure: MeasureName, isByVersion: boolean): string {
  if (isByVersion) return `${LINE_NAMES[measure]} by version`;
  return measure === "latency" ? "Latency" : `Total ${MEASURES[measure].title.toLowerCase()}`;
}

function pointNote({ n }: LatencyPoint, error: number): string {
  return `${plural(n, "request")}${error ? `, ± ${formatPercent(error)}` : ""}`;
}
