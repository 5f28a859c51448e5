/** Round times for the axis of the waterfall. */
import type { TimeWindow } from "./time-window";

const MAX_TICKS = 6;
const UNITS: readonly (readonly [size: number, name: string])[] = [
  [3600e9, "h"],
  [60e9, "min"],
  [1e9, "s"],
  [1e6, "ms"],
  [1e3, "µs"],
  [1, "ns"],
];

export interface TimeTicks {
  /** `left` is a share of the window. */
  ticks: { left: number; label: string }[];
  /** The distance between two ticks, as a share of the window. */
  spacing: number;
}

/** Return ticks at multiples of 1, 2 or 5 times a power of ten, with as many digits as it takes to tell them apart. */
export function timeTicks({ start, end }: TimeWindow): TimeTicks {
  const [size, unit] = UNITS.find(([size]) => end >= 3 * size) ?? [1, "ns"];
  const length = end - start;
  const least = Math.max(1, length / MAX_TICKS) / size;
  const power = 10 ** Math.floor(Math.log10(least));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10);
  const decimals = Math.max(0, -Math.floor(Math.log10(step) + 1e-9));
  const first = Math.ceil(start / size / step);
  const ticks = Array.from({ length: MAX_TICKS }, (_, index) => (first + index) * step).map((time) => ({
    left: (time * size - start) / length,
    label: time ? `${time.toFixed(decimals)} ${unit}` : "0",
  }));
  // A label at the very end would cover the next column.
  return { ticks: ticks.filter(({ left }) => left < 0.9), spacing: (step * size) / length };
}
