import { formatCount, formatExactPercent, metricFormat } from "../../../format";

/** The units that the editor offers, with their descriptions. */
export const UNITS: Readonly<Record<string, string>> = {
  "/s": "per second",
  s: "seconds",
  ms: "milliseconds",
  By: "bytes",
  "By/s": "bytes per second",
  "%": "percent, 0 to 100",
  ratio: "percent, 0 to 1",
};

/** Return the function that formats values with a unit. */
export function unitFormat(unit: string): (value: number) => string {
  if (unit === "ratio") return formatExactPercent;
  if (unit === "%") return (value) => formatExactPercent(value / 100);
  const [, base = "", perSecond = ""] = /^(.*?)(\/s)?$/s.exec(unit) ?? [];
  const { format, suffix } = metricFormat(unit);
  return suffix ? (value) => `${formatCount(value)} ${base}${perSecond}` : format;
}
