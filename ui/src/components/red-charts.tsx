import { useMemo } from "preact/hooks";

import type { QueryResult } from "../api/query";
import type { LatencyOverTime } from "../api/types";
import { displayName } from "../format";
import { selectTimeRange } from "../state/range";
import { Chart, ChartPlaceholder } from "./chart";
import type { Marker, Release, Series } from "./chart-series";
import { ErrorNotice } from "./query-content";
import { MEASURES, measureChart, withClientErrors } from "./red-measures";

interface Props {
  query: QueryResult<LatencyOverTime>;
  markers?: readonly Marker[];
  releases?: readonly Release[];
  /** The spans and groups of the query, for the menus of the charts. */
  selection: { service?: string; q?: string; group_by: string; by?: "request" };
  /** The groups with a problem. If there are any, the other groups are grey. */
  problems?: readonly string[];
  /** Returns the look of a group, for a page whose other charts have the same groups. */
  lineStyle?: (name: string) => Partial<Series>;
}

/** Request rate, error rate and latency over time, with a line for each group. */
export function RedCharts({ query: { data, error }, ...rest }: Props) {
  if (data || error) {
    return (
      <>
        {/* The rest of the page already shows that the service is unreachable. */}
        {error && error.status > 0 && <ErrorNotice error={error} />}
        {data && data.series.length > 0 && <GroupCharts data={data} {...rest} />}
      </>
    );
  }
  return (
    <section class="charts" aria-label="Over time">
      {Object.values(MEASURES).map(({ title }) => (
        <ChartPlaceholder key={title} title={title} />
      ))}
    </section>
  );
}

function GroupCharts({ data, selection, problems = [], lineStyle, ...marks }: Omit<Props, "query"> & { data: LatencyOverTime }) {
  const charts = useMemo(() => {
    const highlighted = problems.map(displayName);
    const isMuted = (name: string) => highlighted.length > 0 && !highlighted.includes(name);
    return Object.values(MEASURES).map((measure) => {
      const chart = measureChart(measure, data);
      const series = chart.series.map((line) => ({ ...line, isMuted: isMuted(line.name), ...lineStyle?.(line.name) }));
      if (measure === MEASURES.errors && !selection.group_by) return { ...withClientErrors(chart, data), measure: measure.panelMeasure };
      return { ...chart, series, measure: measure.panelMeasure };
    });
  }, [data, JSON.stringify(problems), lineStyle]);
  return (
    <section class="charts" aria-label="Over time">
      {charts.map(({ measure, ...chart }) => (
        <Chart
          key={chart.title}
          {...chart}
          {...marks}
          panel={{ type: "latency", measure, ...selection }}
          onSelect={selectTimeRange}
        />
      ))}
    </section>
  );
}
