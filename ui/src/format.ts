/** Text for numbers, durations and times. */

const UNITS: readonly (readonly [number, string])[] = [
  [1_000_000_000, "s"],
  [1_000_000, "ms"],
  [1_000, "µs"],
  [1, "ns"],
];

/** Format a duration as 12.3 ms, 4 min 10 s or 2 h 5 min, or as "–" if there is none. */
export function formatDuration(ns: number | null): string {
  if (ns === null) return "–";
  if (ns < 0) return `−${formatDuration(-ns)}`;
  const [seconds, minutes] = [Math.round(ns / 1e9), Math.round(ns / 60e9)];
  if (minutes >= 600) return `${Math.round(minutes / 60)} h`;
  if (minutes >= 60) return withRemainder(minutes, "h", "min");
  if (minutes >= 10) return `${minutes} min`;
  if (ns >= 59.95e9) return withRemainder(seconds, "min", "s");
  const [size, unit] = UNITS.find(([size]) => ns >= size) ?? [1, "ns"];
  return `${digits(ns / size)} ${unit}`;
}

function withRemainder(count: number, large: string, small: string): string {
  return `${Math.floor(count / 60)} ${large}${count % 60 ? ` ${count % 60} ${small}` : ""}`;
}

const LENGTH_UNITS: Readonly<Record<string, string>> = { s: "second", m: "minute", h: "hour", d: "day", w: "week" };

/** Write a length such as 15m in words. Other forms stay as they are. */
export function describeLength(length: string): string {
  const [, count, unit = ""] = /^(\d+)([smhdw])$/.exec(length) ?? [];
  return count ? plural(Number(count), LENGTH_UNITS[unit]!) : length;
}

/** Format a number with three digits: 1.23, 12.3, 123, 1.23 k, 12.3 M. */
export function formatCount(value: number): string {
  if (value < 0) return `−${formatCount(-value)}`;
  if (value < 1000) return digits(value);
  const power = Math.min(6, Math.floor(Math.log10(value) / 3 + 1e-9));
  return `${digits(value / 1000 ** power)} ${["", "k", "M", "G", "T", "P", "E"][power]}`;
}

/** Format an exact number with a noun: 1 span, 5,000 spans, 2 queries. */
export function plural(count: number, noun: string): string {
  const number = Math.round(count);
  const digits = String(number).replace(/\B(?=(\d{3})+$)/g, ",");
  return `${digits} ${number === 1 ? noun : `${noun.replace(/(?<=[^aeiou])y$/, "ie")}s`}`;
}

/** Format a size in decimal units (kB, MB, GB). */
export function formatBytes(value: number): string {
  return `${formatCount(value)}B`.replace(/(\d)B$/, "$1 B");
}

export function formatPercent(ratio: number): string {
  return ratio !== 0 && ratio < 0.0005 ? "<0.1%" : formatExactPercent(ratio);
}

/** Format a ratio with its digits even if it is small, as the axis of a chart needs them. */
export function formatExactPercent(ratio: number): string {
  return `${ratio < 0 ? "−" : ""}${digits(Math.abs(ratio) * 100)}%`;
}

/** Format how many times as large something is: 5.9×, 344×. */
export function formatFactor(factor: number): string {
  return `${factor < 9.95 ? factor.toFixed(1) : formatCount(Math.round(factor))}×`;
}

/** Whether a factor is too large to mean anything to a reader, as "16.4 k×" is. */
export const isHugeFactor = (factor: number) => Math.round(factor) >= 1000;

export function formatRate(perSecond: number): string {
  return perSecond > 0 && perSecond < 0.01 ? "<0.01/s" : formatExactRate(perSecond);
}

/** Format a rate with its digits even if it is small, as the axis of a chart needs them. */
export function formatExactRate(perSecond: number): string {
  return `${formatCount(perSecond)}/s`;
}

const NANOSECONDS: Readonly<Record<string, number>> = { ns: 1, us: 1e3, ms: 1e6, s: 1e9, min: 60e9, h: 3600e9 };

/**
 * Return how to format the values of a metric with a unit of UCUM, and the part of the unit that goes into the title.
 */
export function metricFormat(ucumUnit: string): { format: (value: number) => string; suffix: string } {
  const [, base = "", perSecond = ""] = /^(.*?)(\/s)?$/.exec(ucumUnit) ?? [];
  const nanoseconds = NANOSECONDS[base];
  const baseName = base === "1" || base.startsWith("{") ? "" : base;
  if (nanoseconds)
    return { format: (value) => (value ? formatDuration(value * nanoseconds) : "0") + perSecond, suffix: "" };
  if (base === "By") return { format: (value) => formatBytes(value) + perSecond, suffix: "" };
  return { format: (value) => formatCount(value) + perSecond, suffix: baseName };
}

const UNIT_WORDS: Readonly<Record<string, string>> = {
  ...{ ns: "nanoseconds", us: "microseconds", ms: "milliseconds", s: "seconds", min: "minutes", h: "hours", d: "days" },
  ...{ By: "bytes", KiBy: "KiB", MiBy: "MiB", GiBy: "GiB", bit: "bits", "%": "percent", Cel: "°C", 1: "" },
};

/** Write a unit of UCUM in words: `By/s` is "bytes/s", and `{thread}` is "thread". A pure number has none. */
export function describeUnit(ucumUnit: string): string {
  const [base = "", ...divisors] = ucumUnit.split("/");
  return [Object.hasOwn(UNIT_WORDS, base) ? UNIT_WORDS[base] : base, ...divisors].join("/").replace(/[{}]/g, "");
}

/** The time of day in 24 hours, as in 21:07. */
export const TIME: Intl.DateTimeFormatOptions = { hour: "2-digit", minute: "2-digit", hourCycle: "h23" };
const DAY: Intl.DateTimeFormatOptions = { day: "numeric", month: "short" };

/** Format an instant, given in nanoseconds since 1970, in the local time zone. Omits the current day and year. */
export function formatTime(ns: string): string {
  return formatUnixTime(Number(BigInt(ns) / 1_000_000n) / 1000);
}

/** Format seconds since 1970 like `formatTime`. */
export function formatUnixTime(seconds: number): string {
  const date = new Date(seconds * 1000);
  const now = new Date();
  const day = date.toDateString() === now.toDateString() ? {} : DAY;
  const year: Intl.DateTimeFormatOptions = date.getFullYear() === now.getFullYear() ? {} : { year: "numeric" };
  const zone: Intl.DateTimeFormatOptions = isRepeatedTime(date) ? { timeZoneName: "short" } : {};
  return date.toLocaleString(undefined, { ...TIME, second: "2-digit", ...day, ...year, ...zone });
}

/** Whether the local clock shows a time twice, because it is set back at the end of daylight saving time. */
export function isRepeatedTime(date: Date): boolean {
  const offsetAfter = (minutes: number) => new Date(date.getTime() + minutes * 60_000).getTimezoneOffset();
  const setBack = offsetAfter(180) - offsetAfter(-180);
  return setBack > 0 && offsetAfter(-setBack) !== offsetAfter(setBack);
}

/** Format an instant as a time without seconds if it is today or less than 12 hours ago, else as a date. */
export function formatTimeOrDate(ns: string): string {
  const date = new Date(Number(BigInt(ns) / 1_000_000n));
  const isRecent = date.toDateString() === new Date().toDateString() || Math.abs(Date.now() - date.getTime()) < 12 * 3600_000;
  // The first use of a locale takes 40 ms, which would delay the first rows of the first page.
  return isRecent ? date.toTimeString().slice(0, "00:00".length) : date.toLocaleDateString(undefined, DAY);
}

/** Return a name with visible symbols for control characters. Invisible names get a label that users can click. */
export function displayName(name: string): string {
  if (/^[\p{C}\p{Z}]*$/u.test(name)) return "(no name)";
  return name.replace(/[\0-\x1f\x7f]/g, (control) =>
    String.fromCharCode(control === "\x7f" ? 0x2421 : 0x2400 + control.charCodeAt(0)),
  );
}

function digits(value: number): string {
  return value >= 99.95 || Number.isInteger(value) ? String(Math.round(value)) : value.toPrecision(value < 1 ? 2 : 3);
}

/** Leave out a long list of columns, because the rest of a statement says more. The server has the same rule. */
export function shortenStatement(statement: string): string {
  return statement.replace(/\b(SELECT) (?!COUNT\().{20,}? (FROM )/gis, "$1 … $2");
}
