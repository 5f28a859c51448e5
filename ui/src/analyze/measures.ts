/** Measures such as `p99(duration)` in words, and their values as text. */
import { formatBytes, formatCount, formatDuration, formatExactPercent, formatExactRate } from "../format";

const TITLES = new Map([
  ["count", "Count"],
  ["rate", "Rate"],
  ["error_ratio", "Error ratio"],
  ["bytes", "Size on disk"],
  ["sum(duration)", "Total duration"],
  ["sum(own_time)", "Total own time"],
]);
const FUNCTIONS = new Map([
  ["distinct", "Distinct"],
  ["sum", "Sum of"],
  ["avg", "Mean of"],
  ["min", "Minimum of"],
  ["max", "Maximum of"],
]);
const FORMATS: Readonly<Record<string, (value: number) => string>> = {
  ns: (value) => (value ? formatDuration(value) : "0"),
  "/s": formatExactRate,
  ratio: formatExactPercent,
  By: formatBytes,
};

/** Split a measure into its function and its argument, which is "" if it has none. */
export function parseMeasure(measure: string): [name: string, argument: string] {
  const [, name = measure, argument = ""] = /^([\w.]+)\((.*)\)$/s.exec(measure) ?? [];
  return [name, argument];
}

export function measureTitle(measure: string): string {
  const [name, argument] = parseMeasure(measure);
  const words = `${FUNCTIONS.get(name) ?? `${name} of`} ${argument === "own_time" ? "own time" : argument}`;
  return TITLES.get(measure) ?? (argument ? words : measure);
}

export function measureFormat(unit: string): (value: number) => string {
  return FORMATS[unit] ?? formatCount;
}

/** Format a value for a table, in which whole numbers have all their digits. */
export function formatValue(value: number, unit: string): string {
  const isWhole = !unit && Number.isInteger(value) && Math.abs(value) < 1e9;
  return isWhole ? value.toLocaleString("en-US") : measureFormat(unit)(value);
}
