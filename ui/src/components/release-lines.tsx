import { formatUnixTime } from "../format";
import "./chart.css";
import type { Release } from "./chart-series";
import type { TimeBounds } from "./time-series";

/** A vertical line for each release, over a positioned element whose width is a time range. */
export function ReleaseLines({ releases, bounds: [from, to] }: { releases: readonly Release[]; bounds: TimeBounds }) {
  return releases
    .filter(({ time }) => time >= from && time < to)
    .map(({ label, time }) => (
      <span
        key={`${label} ${time}`}
        class="release-line"
        role="img"
        title={`Release ${label}, ${formatUnixTime(time)}`}
        style={{ left: `${((time - from) / (to - from)) * 100}%` }}
      />
    ));
}
