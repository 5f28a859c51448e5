/** The baseline and the window on the timeline, in seconds since 1970. */
import type { ExaminedRange, Explanation } from "../../api/schemas";
import type { TimeBounds } from "../../components/time-series";

export type RangeName = "baseline" | "window";
export type Ranges = Readonly<Record<RangeName, TimeBounds>>;
/** The part of a range that moves. */
export type Grip = "start" | "end" | "whole";

const MIN_LENGTH = 10;
const MIN_MARGIN = 120;
const MARGIN_SHARE = 0.15;
/** An axis with less empty time keeps it, so that the bars show the ranges as they were selected. */
const MAX_EMPTY_SHARE = 2 / 3;

export function examinedRanges({ baseline, window }: Explanation): Ranges {
  const seconds = (ns: string) => Number(BigInt(ns) / 1_000_000_000n);
  const bounds = ({ from, to }: ExaminedRange): TimeBounds => [seconds(from), seconds(to)];
  return { baseline: bounds(baseline), window: bounds(window) };
}

/** Return a time axis with room around both ranges. The last one stays while it fits, so that the charts keep still. */
export function fitAxis({ baseline, window }: Ranges, last: TimeBounds | undefined, now: number): TimeBounds {
  const [from, to] = [Math.min(baseline[0], window[0]), Math.max(baseline[1], window[1])];
  const margin = Math.round(Math.max(MIN_MARGIN, (to - from) * MARGIN_SHARE));
  if (last && last[0] < from && to < last[1] && last[1] - last[0] < 3 * (to - from + margin)) return last;
  return [Math.max(0, from - margin), Math.max(to, Math.min(Math.floor(now), to + margin))];
}

/** Leave out the time before the first data. A piece of each range stays, so that it can be moved. */
export function startAtData({ baseline, window }: Ranges, axis: TimeBounds, firstData: number) {
  if (firstData - axis[0] < MAX_EMPTY_SHARE * (axis[1] - axis[0])) return { ranges: { baseline, window }, axis };
  const start = Math.min(firstData, baseline[1] - MIN_LENGTH, window[1] - MIN_LENGTH);
  const clip = ([from, to]: TimeBounds): TimeBounds => [Math.max(from, start), to];
  return { ranges: { baseline: clip(baseline), window: clip(window) }, axis: clip(axis) };
}

/** Move a range or one of its ends within the axis. The other range gives way, because they must not overlap. */
export function moveRange(ranges: Ranges, name: RangeName, grip: Grip, seconds: number, axis: TimeBounds): Ranges {
  const otherName = name === "window" ? "baseline" : "window";
  const [[from, to], other] = [ranges[name], ranges[otherName]];
  const isFirst = from < other[0];
  const earliest = grip === "end" ? Math.min(0, from + MIN_LENGTH - to) : axis[0] + (isFirst ? 0 : MIN_LENGTH) - from;
  const latest = grip === "start" ? Math.max(0, to - MIN_LENGTH - from) : axis[1] - (isFirst ? MIN_LENGTH : 0) - to;
  const shift = Math.max(earliest, Math.min(latest, Math.round(seconds)));
  const [start, end] = [grip === "end" ? from : from + shift, grip === "start" ? to : to + shift];
  const remainder = isFirst
    ? [Math.max(other[0], end), Math.max(other[1], end + MIN_LENGTH)]
    : [Math.min(other[0], start - MIN_LENGTH), Math.min(other[1], start)];
  return { ...ranges, [name]: [start, end], [otherName]: remainder };
}
