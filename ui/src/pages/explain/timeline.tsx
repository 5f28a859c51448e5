import "../../components/chart.css";
import "./timeline.css";

import { useMemo, useRef } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { Explanation } from "../../api/schemas";
import type { LatencyOverTime, LatencyPoint } from "../../api/types";
import { Card } from "../../components/card";
import { FIXED_AXIS_WIDTH, Plot } from "../../components/chart-plot";
import { styleSeries } from "../../components/chart-series";
import { ErrorNotice } from "../../components/query-content";
import { MEASURES, measureChart } from "../../components/red-measures";
import type { TimeBounds } from "../../components/time-series";
import { parameter, parameterValues, setParameters } from "../../state/location";
import { searchesLatestChange, timeRangeParameters } from "../../state/range";
import { RangeBars } from "./range-bars";
import { type Ranges, examinedRanges, fitAxis, startAtData } from "./ranges";

const NO_RANGES = { range: "", from: "", to: "", baseline_from: "", baseline_to: "", onset: "" };

/** Requests, errors and latency around the ranges of an explanation. */
export function Timeline({ explanation }: { explanation: Explanation }) {
  const ranges = useMemo(() => examinedRanges(explanation), [explanation]);
  const lastAxis = useRef<TimeBounds>(undefined);
  const axis = useMemo(() => (lastAxis.current = fitAxis(ranges, lastAxis.current, Date.now() / 1000)), [ranges]);
  const percentile = Number(parameter("percentile")) || 95;
  const { from, to } = timeRangeParameters(...axis);
  const { data, error, isLoading } = useQuery<LatencyOverTime>(
    "/api/v1/latency",
    { from, to, services: parameterValues("service"), operation: parameter("operation"), percentiles: percentile },
    { refetchOnUpdate: false },
  );
  const charts = useMemo(() => {
    const latency = { ...MEASURES.latency, title: `Latency (p${percentile})`, value: (point: LatencyPoint) => point[`p${percentile}`] ?? null };
    return [MEASURES.requests, MEASURES.errors, latency].map((measure) => {
      const chart = data ? measureChart(measure, data) : { ...measure, times: [], series: [] };
      return { ...chart, series: styleSeries(chart.series) };
    });
  }, [data, percentile]);
  const requests = charts[0];
  const firstStep = requests?.series[0]?.values.findIndex(Boolean) ?? -1;
  // If the first step has requests, earlier ones may have too.
  const firstData = (firstStep > 0 && requests?.times[firstStep]) || 0;
  const shown = useMemo(() => startAtData(ranges, axis, firstData), [ranges, axis, firstData]);
  const reset = !searchesLatestChange.value && (
    <button type="button" onClick={() => setParameters(NO_RANGES)}>
      Find the latest change
    </button>
  );
  const selectWindow = (start: number, end: number) => setParameters({ ...NO_RANGES, ...timeRangeParameters(start, end) });
  return (
    <Card title="Timeline" class="explain-timeline" actions={reset}>
      {error && <ErrorNotice error={error} />}
      <div class="timeline-charts" style={{ "--axis-width": `${FIXED_AXIS_WIDTH}px` }} aria-busy={isLoading}>
        <RangeBars {...shown} onChange={selectRanges} />
        {charts.map((chart, index) => (
          <figure key={index}>
            <figcaption>{chart.title}</figcaption>
            <Plot {...chart} bounds={shown.axis} ceiling={undefined} hovered="" onSelect={selectWindow} />
          </figure>
        ))}
      </div>
    </Card>
  );
}

function selectRanges({ baseline, window }: Ranges): void {
  const { from, to } = timeRangeParameters(...baseline);
  setParameters({ ...NO_RANGES, ...timeRangeParameters(...window), baseline_from: from, baseline_to: to });
}
