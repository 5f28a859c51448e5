/** Charts of a new installation leave out the time before its first data, unless the user has chosen the range. */
import { firstArrival } from "../api/live-updates";
import { isDefaultRange, rangeBounds } from "../state/range";
import type { ChartProps, Series } from "./chart-series";

const MIN_SHOWN_SECONDS = 300;

/** Return how many of the first steps to leave out. No value is lost, also if it was sent with an earlier time. */
export function countEmptySteps(times: readonly number[], lines: readonly Series["values"][]): number {
  const [first = 0, second = 0] = times;
  // The preview of a rule has a longer range, which the user selects.
  const hasRangeOfPage = first > rangeBounds()[0] - (second - first) - MIN_SHOWN_SECONDS;
  if (!isDefaultRange.value || !hasRangeOfPage) return 0;
  const start = Math.min(firstArrival.value, Date.now() / 1000 - MIN_SHOWN_SECONDS);
  const stepsBefore = times.findLastIndex((time) => time <= start);
  // Without data, counts are 0 and other measures are null.
  const firstValues = lines.map((values) => values.findIndex((value) => value || value !== values[0]));
  return Math.max(0, Math.min(stepsBefore, times.length - 2, ...firstValues.filter((index) => index >= 0)));
}

/** Return the properties of a chart that change without its first steps. */
export function dropSteps({ times, series, coverage = [], notes = [] }: ChartProps, count: number): Partial<ChartProps> {
  const shorten = ({ values, expected, ...line }: Series): Series => ({
    ...line,
    values: values.slice(count),
    ...(expected && { expected: { low: expected.low.slice(count), high: expected.high.slice(count) } }),
  });
  return { times: times.slice(count), series: series.map(shorten), coverage: coverage.slice(count), notes: notes.slice(count) };
}
