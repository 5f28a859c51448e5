/** The earlier periods with which the charts of a service compare the selected one. */
import type { LatencyOverTime, LatencyPoint } from "../../api/types";
import { pointTimes } from "../../components/time-series";
import { formatDuration } from "../../format";

const [HOUR, DAY, WEEK] = [3600, 86_400, 604_800];
const LENGTH_NAMES: Readonly<Record<number, string>> = { [HOUR]: "hour", [DAY]: "day", [WEEK]: "week" };

export interface EarlierPeriod {
  name: string;
  /** Seconds before the selected range. */
  offset: number;
}

/** Return the periods by their name in the URL. `length` is that of the selected range in seconds. */
export function earlierPeriods(length: number): Record<"previous" | "day" | "week", EarlierPeriod> {
  const lengthName = LENGTH_NAMES[length] ?? (length % DAY ? formatDuration(length * 1e9) : `${length / DAY} days`);
  return {
    previous: { name: `previous ${lengthName}`, offset: length },
    day: { name: "a day earlier", offset: DAY },
    week: { name: "a week earlier", offset: WEEK },
  };
}

/**
 * Return the point of `earlier` that lies `offset` seconds before each point of `current`. The earlier period may have
 * longer steps, where finer rollups have expired. Then several steps share a point.
 */
export function alignEarlierPoints(
  current: LatencyOverTime,
  earlier: LatencyOverTime,
  offset: number,
): (LatencyPoint | undefined)[] {
  const points = earlier.series[0]?.points ?? [];
  const [start = 0] = pointTimes(points);
  // Compare the centres of steps, because `offset` may not be a multiple of the step length.
  const halfStep = current.step_ns / 2e9;
  const stepIndex = (time: number) => Math.floor((time + halfStep - offset - start) / (earlier.step_ns / 1e9));
  return pointTimes(current.series[0]?.points ?? []).map((time) => points[stepIndex(time)]);
}
