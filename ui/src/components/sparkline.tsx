import { useMemo } from "preact/hooks";

import type { Service } from "../api/types";
import { formatCount } from "../format";
import { rangeBounds } from "../state/range";
import { projectCount, stepCoverage } from "./time-series";

const [WIDTH, HEIGHT] = [120, 24];

interface Props {
  values: readonly number[];
  /** For counts: the share of each step that they cover, see `stepCoverage`. */
  coverage?: readonly number[];
}

/** A small line chart without axes. The counts of incomplete steps are projected to whole steps, and dotted. */
export function Sparkline({ values, coverage = [] }: Props) {
  const steps = values.flatMap((count, index) => {
    const share = coverage[index] ?? 1;
    // Early in a step, a count says little. It is still shown if it exceeds the one before.
    const value = projectCount(count, share) ?? (count > (values[index - 1] ?? Infinity) ? count : null);
    return value === null ? [] : [{ index, value, isComplete: share >= 1 }];
  });
  const max = Math.max(0, ...steps.map(({ value }) => value)) || 1;
  const x = (index = 0) => ((index * WIDTH) / Math.max(1, values.length - 1)).toFixed(1);
  const points = (part: typeof steps) =>
    part.map(({ index, value }) => `${x(index)},${(HEIGHT - 1 - (value / max) * (HEIGHT - 2)).toFixed(1)}`).join(" ");
  const complete = steps.filter((step) => step.isComplete);
  const [left, right] = [x(complete[0]?.index), x(complete.at(-1)?.index)];
  const dotted = steps.slice(1).flatMap((step, index) => {
    const previous = steps[index]!;
    return previous.isComplete && step.isComplete ? [] : [`M${points([previous, step])}`];
  });
  const label = `${formatCount(Math.min(...values))} to ${formatCount(Math.max(...values))}`;
  return (
    <svg class="sparkline" width={WIDTH} height={HEIGHT} role="img" aria-label={label}>
      <polygon points={`${left},${HEIGHT} ${points(complete)} ${right},${HEIGHT}`} />
      <polyline points={points(complete)} />
      {dotted.length > 0 && <path d={dotted.join("")} />}
    </svg>
  );
}

/** The requests of a service in the selected time range. */
export function RequestSparkline({ sparkline: { start, step_ns, requests } }: Pick<Service, "sparkline">) {
  // The selected range may change before its data is loaded.
  const coverage = useMemo(() => {
    const times = requests.map((_, index) => Math.round(Number(start) / 1e9) + (index * step_ns) / 1e9);
    // Rollups have whole minutes.
    const [from, to] = rangeBounds();
    const end = Math.min(Math.ceil(to / 60) * 60, Date.now() / 1000);
    return stepCoverage(times, step_ns, [Math.floor(from / 60) * 60, end]);
  }, [requests]);
  return <Sparkline values={requests} coverage={coverage} />;
}
