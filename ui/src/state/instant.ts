/** Parsers for the instants and durations in URLs, with the same syntax as the API. */

const PART = /(\d+(?:\.\d+)?|\.\d+)\s*(ns|us|ms|min|[smhdwy])\s*/g;
const DURATION = new RegExp(`^(?:0|(?:${PART.source})+)$`);
const UNITS: Readonly<Record<string, number>> = {
  ns: 1e-9,
  us: 1e-6,
  ms: 0.001,
  s: 1,
  m: 60,
  min: 60,
  h: 3600,
  d: 86_400,
  w: 604_800,
  y: 31_536_000,
};
/**
 * Nanoseconds per unit of Unix time, by an upper limit: the size of a number shows whether it counts s, ms, µs or ns.
 */
const SCALES = [
  [1e11, 1_000_000_000n],
  [1e14, 1_000_000n],
  [1e17, 1000n],
  [Infinity, 1n],
] as const;

/** Return the seconds of a duration such as `90s` or `1h30m`, or NaN if it is invalid. */
export function parseDuration(duration: string): number {
  const text = duration.trim().toLowerCase().replace(/[\u00b5\u03bc]/g, "u");
  const canMeanMonths = /M(?![sSiI])/.test(duration) && !/h[\d\s.]+m|m[\d\s.]+s/.test(text);
  if (canMeanMonths || !DURATION.test(text)) return NaN;
  return [...text.matchAll(PART)].reduce((sum, [, size, unit = ""]) => sum + Number(size) * (UNITS[unit] ?? 0), 0);
}

/**
 * Return the nanoseconds since 1970 of a Unix time, `now`, `now-15m`, `now+5m` or a date, or undefined if it is
 * invalid. `now` is in milliseconds.
 */
export function parseInstant(text: string, now: number): bigint | undefined {
  const [, whole, part = ""] = /^(\d{1,19})(\.\d+)?$/.exec(text) ?? [];
  if (whole) {
    const scale = SCALES.find(([limit]) => Number(whole) < limit)?.[1] ?? 1n;
    return BigInt(whole) * scale + BigInt(Math.floor(Number(`0${part}`) * Number(scale)));
  }
  const [, sign, length] = /^now([+-])(.+)$/.exec(text === "now" ? "now-0s" : text) ?? [];
  // A plus sign that was not escaped in the URL arrives as a space.
  const milliseconds = length
    ? now + Number(`${sign}1`) * parseDuration(length) * 1000
    : Date.parse(text.replace(/(?<=:.*) /, "+"));
  return milliseconds >= 0 ? BigInt(Math.round(milliseconds)) * 1_000_000n : undefined;
}
