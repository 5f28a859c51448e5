/** The controls for comparisons, averages, trends and forecasts of a metric, and the table of its trends. */
import type { ForecastPoint, Trend, TrendAnswer } from "../../api/schemas";
import { Card } from "../../components/card";
import { Name } from "../../components/name";
import { InlineSelect } from "../../components/select";
import { type Column, Table } from "../../components/table";
import { groupName } from "../../components/time-series";
import { describeLength, formatDuration, formatPercent, formatTime, metricFormat } from "../../format";
import { parseDuration } from "../../state/instant";
import { parameter, setParameters } from "../../state/location";
import { LIVE_RANGES, rangeSeconds } from "../../state/range";
import { type EarlierPeriod, earlierPeriods } from "../service/earlier-period";

/** Return the period that the URL compares with. Besides the names of periods, it can have any duration. */
export function comparedPeriod(): EarlierPeriod | undefined {
  const [name, periods] = [parameter("compare"), new Map(Object.entries(earlierPeriods(rangeSeconds.value)))];
  return name ? (periods.get(name) ?? { name: `${describeLength(name)} earlier`, offset: parseDuration(name) }) : undefined;
}

export function OverTimeControls() {
  const periods = Object.entries(earlierPeriods(rangeSeconds.value)).map(([value, { name }]) => [value, name] as const);
  const lengthsUpTo = (seconds: number) =>
    LIVE_RANGES.filter((length) => parseDuration(length) <= seconds).map((length) => [length, describeLength(length)] as const);
  return (
    <div class="tools">
      <OptionalSelect label="Compare with" name="compare" options={periods} />
      <OptionalSelect label="Moving average" name="moving_average" options={lengthsUpTo(rangeSeconds.value)} />
      <OptionalSelect label="Forecast" name="horizon" options={lengthsUpTo(rangeSeconds.value)} />
      <button type="button" aria-pressed={parameter("trend") !== ""} onClick={() => setParameters({ trend: parameter("trend") ? "" : "1" })}>
        Trend
      </button>
    </div>
  );
}

function OptionalSelect({ label, name, options }: { label: string; name: string; options: readonly (readonly [string, string])[] }) {
  const value = parameter(name);
  const titles = new Map([["", "none"], ...options]);
  if (!titles.has(value)) titles.set(value, describeLength(value));
  return <InlineSelect label={label} value={value} set={(next) => setParameters({ [name]: next })} options={[...titles]} />;
}

/** The verdict and the slope of each group, and the end of its forecast. */
export function TrendTable({ answer: { metric, trends, confidence } }: { answer: TrendAnswer }) {
  const { format } = metricFormat(metric.value_unit);
  const signed = (value: number) => `${value < 0 ? "−" : "+"}${format(Math.abs(value))}`;
  const columns: Column<Trend>[] = [
    { title: "Series", cell: ({ group }) => <Name value={groupName(group)} />, width: "auto" },
    { title: "Trend", cell: ({ verdict }) => verdict ?? "too few values", width: 7 },
    { title: "Per hour", cell: ({ line }) => (line ? signed(line.slope * 3600) : "–"), width: 7, ...(parameter("horizon") && { priority: 2 }) },
    { title: "Repeats every", cell: ({ season }) => (season ? formatDuration(season.period_ns) : "–"), width: 9, priority: 3 },
  ];
  const end = trends.find(({ forecast }) => forecast)?.forecast?.at(-1);
  if (end && parameter("horizon")) {
    const describe = (text: (point: ForecastPoint) => string) => (trend: Trend) => (trend.forecast ? text(trend.forecast.at(-1)!) : "–");
    columns.push(
      { title: "Forecast", cell: describe(({ value }) => format(value)), width: 7 },
      { title: `${formatPercent(confidence)} interval`, cell: describe(({ low, high }) => `${format(low)} to ${format(high)}`), width: 13, priority: 2 },
    );
  }
  const note = end && parameter("horizon") && <span class="quiet">Forecast for {formatTime(end.t)}</span>;
  return (
    <Card title="Trends" class="metric-trends" actions={note} isFlush>
      <Table caption="Trends" columns={columns} rows={trends} rowKey={({ group }) => JSON.stringify(group)} />
    </Card>
  );
}
