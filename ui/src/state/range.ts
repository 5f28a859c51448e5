/** The time range of all pages: either live, up to now, or fixed. */
import { computed } from "@preact/signals";

import { parseDuration, parseInstant } from "./instant";
import { parameter, pathSegments, setParameters } from "./location";

export const LIVE_RANGES = ["5m", "15m", "1h", "6h", "24h", "7d", "30d"] as const;
const DEFAULT = "1h";
const PAGES_WITHOUT_TIME = ["start", "insights", "rules", "slos", "report", "receivers", "checks", "network", "privacy", "links", "status", "access", "sign-in"];
const NO_INSTANT = "is not a time such as now-1d, 2026-01-31T12:00:00Z or a Unix time.";

// Computed separately, so that `now` in them is not evaluated again when other parameters change.
const start = computed(() => parameter("from"));
const end = computed(() => parameter("to"));
const length = computed(() => parameter("range"));

/** Whether the current page analyzes its range once. It does not follow new data, and has the API's shorter default. */
export const isAnalysis = computed(() => pathSegments.value[0] === "explain");
const defaultLength = computed(() => (isAnalysis.value ? "15m" : DEFAULT));

/** Whether the current page is an analysis without any range in its URL, which then finds its own. */
export const searchesLatestChange = computed(
  () => isAnalysis.value && !(start.value || end.value || length.value || parameter("baseline_from")),
);

interface Selection {
  range: { from: string; to?: string };
  /** Why the range in the URL is not used. */
  problem?: string;
}

const selection = computed<Selection>(() => {
  const isLengthValid = parseDuration(length.value) > 0;
  const live = isLengthValid ? length.value : defaultLength.value;
  const range = { from: `now-${live}` };
  const invalid = (reason: string) => ({ range, problem: `${reason} Showing the last ${live} instead.` });
  if (!start.value && !end.value) {
    if (isLengthValid || !length.value) return { range };
    return invalid(`range=${length.value} is not a duration such as 90s, 15m or 7d.`);
  }
  const now = Date.now();
  const to = parseInstant(end.value || "now", now);
  if (to === undefined) return invalid(`to=${end.value} ${NO_INSTANT}`);
  const from = start.value ? parseInstant(start.value, now) : to - BigInt(Math.round(parseDuration(live) * 1e9));
  if (from === undefined) return invalid(`from=${start.value} ${NO_INSTANT}`);
  if (from >= to) return invalid("The time range in the URL does not end after its start.");
  return { range: { from: String(from), to: String(to) } };
});

/** The range as API parameters. Fixed instants are nanoseconds since 1970, as text. */
export const range = computed(() => selection.value.range);

/** A message if the URL has an invalid range. */
export const rangeProblem = computed(() => selection.value.problem);

/** Whether the current page depends on the time range. The history of a check, the audit log and a comparison of traces do. */
export const hasTimeRange = computed(() => {
  const [page = "", item] = pathSegments.value;
  if (page === "traces") return !item || parameter("view") === "compare" || parameter("reason") !== "";
  if (page === "dashboards") return item !== undefined;
  return !PAGES_WITHOUT_TIME.includes(page) || parameter("check") !== "" || parameter("view") === "audit";
});

/** Whether the page shows a time range that the user has not chosen. */
export const isDefaultRange = computed(() => hasTimeRange.value && !(start.value || end.value || length.value));

export const isLive = computed(() => range.value.to === undefined);

/** The length of a live range, such as "1h"; "" for a fixed range. */
export const liveRange = computed(() => (isLive.value ? range.value.from.slice("now-".length) : ""));

/** The length of the range. */
export const rangeSeconds = computed(() => {
  const { from, to } = range.value;
  if (to !== undefined) return Number(BigInt(to) - BigInt(from)) / 1e9;
  return parseDuration(liveRange.value);
});

/** Return the selected range as API parameters, moved back by some seconds. */
export function earlierRange(offset: number): { from: string; to: string } {
  const { from, to } = range.value;
  if (to === undefined) return { from: `now-${offset + rangeSeconds.value}s`, to: `now-${offset}s` };
  const move = (instant: string) => String(BigInt(instant) - BigInt(Math.round(offset * 1e9)));
  return { from: move(from), to: move(to) };
}

/** Return the current start and end of the range in seconds since 1970. */
export function rangeBounds(): [from: number, to: number] {
  const { to } = range.value;
  const end = to === undefined ? Date.now() / 1000 : Number(BigInt(to) / 1_000_000n) / 1000;
  return [end - rangeSeconds.value, end];
}

/** Select a live range, such as "1h". */
export function selectLiveRange(length: string): void {
  setParameters({ range: length, from: "", to: "" });
}

/** Select a fixed range. Bounds are in seconds since 1970. */
export function selectTimeRange(from: number, to: number): void {
  setParameters(timeRangeParameters(from, to));
}

/** Return the parameters of the URL that keep the selected range from moving with the time. */
export function fixedRangeParameters(): Record<string, string> {
  const { from, to } = range.value;
  if (to !== undefined) return { range: "", from, to };
  const end = Math.ceil(Date.now() / 1000);
  return timeRangeParameters(end - rangeSeconds.value, end);
}

/** Return a range that includes an instant: a live one that is longer than the selected one, or else its hour. */
export function rangeParametersAround(seconds: number): { title: string; parameters: Record<string, string> } {
  const minimum = Math.max(Date.now() / 1000 - seconds, isLive.value ? rangeSeconds.value : parseDuration(DEFAULT) - 1);
  const live = LIVE_RANGES.find((candidate) => parseDuration(candidate) > minimum);
  if (live) return { title: `the last ${live}`, parameters: { range: live, from: "", to: "" } };
  return { title: "that hour", parameters: timeRangeParameters(seconds - 3600, seconds + 1) };
}

/** Return the parameters of the URL for a fixed range. Bounds are in seconds since 1970. */
export function timeRangeParameters(from: number, to: number): Record<"range" | "from" | "to", string> {
  const nanoseconds = (seconds: number) => String(BigInt(seconds) * 1_000_000_000n);
  return { range: "", from: nanoseconds(Math.floor(from)), to: nanoseconds(Math.ceil(to)) };
}
