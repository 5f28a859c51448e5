/** The time range and the steps of a PromQL query, and the variables that follow from them. */
import { parseDuration } from "../../../state/instant";
import { isLive, rangeBounds } from "../../../state/range";
import type { Query, QueryPanel } from "../types";
import { type Values, expandText } from "../variables";

const MAX_POINTS = 240;
const STEPS = [5, 15, 30, 60, 120, 300, 600, 1800, 3600, 3 * 3600, 6 * 3600, 12 * 3600];
const DAY = 86_400;
/** For a panel with a number of `steps`, these two are as in Grafana. */
const ROUND_STEPS = [
  1,
  2,
  5,
  10,
  15,
  20,
  30,
  60,
  120,
  300,
  600,
  900,
  1200,
  1800,
  3600,
  7200,
  10_800,
  21_600,
  43_200,
  DAY,
];
const DEFAULT_MIN_INTERVAL = 15;
/** How often OpenTelemetry's SDKs export metrics by default. */
const EXPORT_SECONDS = 60;

type Bounds = [from: number, to: number];

/** All in seconds. */
export interface Timing {
  bounds: Bounds;
  step: number;
  rateInterval: number;
}

/** Return the timing of a query without options. */
export function timingOf(bounds: Bounds): Timing {
  const shortest = lengthOf(bounds) / MAX_POINTS;
  const step = STEPS.find((step) => step >= shortest) ?? Math.ceil(shortest / DAY) * DAY;
  return { bounds, step, rateInterval: rateIntervalOf(step, EXPORT_SECONDS) };
}

/**
 * Return the timing by Grafana's rules. An hour with 100 `steps` has a step of 30 s. A `min_interval` of 2m raises it
 * to that. A query's `min_step` takes the place of `min_interval`, and also gives the time between two points.
 */
export function queryTiming(panel: QueryPanel, query: Query, values: Values, bounds: Bounds): Timing {
  const automatic = panel.steps ? nearestStep(lengthOf(bounds) / panel.steps) : timingOf(bounds).step;
  const interval = Math.max(
    automatic,
    toSeconds(panel.min_interval, values) || (panel.steps ? DEFAULT_MIN_INTERVAL : 0),
  );
  const rateInterval = rateIntervalOf(interval, EXPORT_SECONDS);
  if (/^\$\{?__rate_interval\}?$/.test(query.min_step ?? "")) return { bounds, step: rateInterval, rateInterval };
  const minStep = toSeconds(query.min_step ?? "", values);
  const step = (minStep ? Math.max(automatic, minStep) : interval) * (query.step_factor ?? 1);
  return { bounds, step, rateInterval: minStep ? rateIntervalOf(interval, minStep) : rateInterval };
}

function nearestStep(seconds: number): number {
  if (seconds > DAY) return Math.round(seconds / DAY) * DAY;
  return ROUND_STEPS.reduce((best, step) => (Math.abs(step - seconds) < Math.abs(best - seconds) ? step : best));
}

/** A rate needs several points, and windows must overlap so that no increase falls between two of them. */
function rateIntervalOf(step: number, pointInterval: number): number {
  return Math.max(step + pointInterval, 4 * pointInterval);
}

/** As in Grafana, a fixed time range of the page takes precedence over the length of a panel. */
export function panelBounds({ time_range, time_shift }: QueryPanel, values: Values): Bounds {
  const [from, to] = rangeBounds();
  const [length, shift] = [toSeconds(time_range, values), toSeconds(time_shift, values)];
  return [(length && isLive.value ? to - length : from) - shift, to - shift];
}

/** Return a text such as "Last 24h, 7d earlier" if a panel does not show the time range of the page. */
export function describePanelRange({ time_range, time_shift }: QueryPanel, values: Values): string {
  const parts = [time_range && isLive.value && `Last ${time_range}`, time_shift && `${time_shift} earlier`];
  return expandText(parts.filter(Boolean).join(", "), values);
}

export function stepTimes([from, to]: Bounds, step: number): { times: number[]; step: number } {
  const end = Math.floor(to / step) * step;
  const start = Math.min(end, Math.ceil(from / step) * step);
  return { times: Array.from({ length: (end - start) / step + 1 }, (_, index) => start + index * step), step };
}

export function timeValues({ bounds, step, rateInterval }: Timing): [name: string, values: string[]][] {
  const length = Math.ceil(lengthOf(bounds));
  return Object.entries({
    __interval: `${step}s`,
    __interval_ms: `${step * 1000}`,
    __rate_interval: `${rateInterval}s`,
    __range: `${length}s`,
    __range_s: `${length}`,
    __range_ms: `${length * 1000}`,
  }).map(([name, value]) => [name, [value]]);
}

/** Rounded to milliseconds, because the difference of two large floats is not exact. */
function lengthOf([from, to]: Bounds): number {
  return Math.round((to - from) * 1000) / 1000;
}

/** Return the whole seconds of a duration with variables, or 0 if it is empty. Throws if it is invalid. */
function toSeconds(duration: string, values: Values): number {
  const text = expandText(duration, new Map([...timeValues(timingOf(rangeBounds())), ...values]));
  const seconds = text ? Math.ceil(parseDuration(text)) : 0;
  if (Number.isNaN(seconds)) throw new Error(`“${text}” is not a duration such as 90s, 15m or 7d.`);
  return seconds;
}
