import { useMemo } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { VersionsAnswer } from "../../api/schemas";
import type { LatencyOverTime } from "../../api/types";
import { AddToDashboard } from "../../components/add-to-dashboard";
import { Chart } from "../../components/chart";
import type { Marker, Release } from "../../components/chart-series";
import { MEASURES } from "../../components/red-measures";
import { ErrorNotice } from "../../components/query-content";
import { spanFilter } from "../../filter/conditions";
import { parameter, setParameters } from "../../state/location";
import { earlierRange, range, rangeSeconds, selectTimeRange } from "../../state/range";
import { useHeatMap } from "../traces/heat-map-query";
import { HeatMapView } from "../traces/heat-map-view";
import { comparisonTitle, periodChart, versionChart } from "./comparison-charts";
import { earlierPeriods } from "./earlier-period";
import { VersionTable } from "./version-table";
import { VERSION, shownVersions } from "./versions";

const PATH = "/api/v1/latency";
const MAX_VERSIONS = 100;
const MEASURE_NAMES = { latency: "Latency", errors: "Errors", requests: "Requests" };
/** For longer ranges, the page reads spans instead of rollups only if the user asks for it. */
export const MAX_SPAN_SECONDS = 86_400;

interface Props {
  service: string;
  /** The step of the other charts. */
  step_ns: number;
  /** Whether the service may have run several versions in the time range. */
  hasVersions: boolean;
  markers: readonly Marker[];
  releases: readonly Release[];
}

/** A chart that compares the versions of a service or two periods, a heat map, and a table of the versions. */
export function ServiceComparison({ service, step_ns, hasVersions, markers, releases }: Props) {
  const periods = earlierPeriods(rangeSeconds.value);
  const periodNames = { previous: periods.previous.name, day: periods.day.name, week: periods.week.name };
  const comparisons = { versions: "by version", ...periodNames };
  const showsVersions = hasVersions && rangeSeconds.value <= MAX_SPAN_SECONDS;
  const comparison = selectedOption("compare", comparisons) ?? (showsVersions ? "versions" : "previous");
  const measure = selectedOption("measure", MEASURE_NAMES) ?? "latency";
  const period = comparison === "versions" ? undefined : periods[comparison];

  const scope = { ...range.value, service };
  const current = useQuery<LatencyOverTime>(period ? PATH : "", scope);
  const earlier = useQuery<LatencyOverTime>(period ? PATH : "", { ...earlierRange(period?.offset ?? 0), service });
  const byVersion = useQuery<LatencyOverTime>(period ? "" : PATH, {
    ...scope,
    group_by: VERSION,
    percentiles: 95,
    step: `${step_ns / 1e9}s`,
    limit: MAX_VERSIONS,
  });
  const totalsPath = showsVersions || !period ? `/api/v1/services/${encodeURIComponent(service)}/versions` : "";
  const totals = useQuery<VersionsAnswer>(totalsPath, range.value);
  const heatMap = useHeatMap(spanFilter(service));

  const versions = (totalsPath && totals.data?.versions) || [];
  const shown = shownVersions(versions);
  const earlierData = earlier.isLoading ? undefined : earlier.data;
  const chart = useMemo(
    () =>
      period
        ? current.data && periodChart(measure, current.data, earlierData, period)
        : byVersion.data && versionChart(measure, byVersion.data, shown),
    [measure, period?.name, current.data, earlierData, byVersion.data, JSON.stringify(shown)],
  );
  const error = [current, earlier, byVersion, totals].find((query) => query.error?.status)?.error;
  const isLoading = period ? current.isLoading || earlier.isLoading : byVersion.isLoading || totals.isLoading;
  return (
    <>
      {error && <ErrorNotice error={error} />}
      <section class="charts comparison" aria-label="Latency" aria-busy={isLoading}>
        <Chart
          {...(chart ?? { format: String, times: [], series: [] })}
          title={comparisonTitle(measure, !period)}
          markers={markers}
          releases={releases}
          onSelect={selectTimeRange}
          actions={
            <>
              <Select label="Measure" name="measure" options={MEASURE_NAMES} value={measure} />
              <Select label="Comparison" name="compare" options={comparisons} value={comparison} />
              <AddToDashboard
                name="Comparison"
                panel={{
                  type: "latency",
                  measure: MEASURES[measure].panelMeasure,
                  service,
                  group_by: period ? "" : VERSION,
                }}
              />
            </>
          }
        />
        {heatMap.data && heatMap.data.rows.length > 0 && (
          <section class="card chart-beside latency">
            <h2>Requests by duration</h2>
            <AddToDashboard name="Heat map" panel={{ type: "heatmap", service }} />
            <HeatMapView map={heatMap.data} filter={heatMap.filter} releases={releases} />
          </section>
        )}
      </section>
      {versions.length > (period ? 1 : 0) && <VersionTable service={service} versions={versions} />}
    </>
  );
}

/** Return the value of a parameter of the URL, if it is one of some options. */
function selectedOption<Key extends string>(name: string, options: Record<Key, string>): Key | undefined {
  return (Object.keys(options) as Key[]).find((key) => key === parameter(name));
}

interface SelectProps {
  label: string;
  /** The parameter of the URL. */
  name: string;
  options: Record<string, string>;
  value: string;
}

function Select({ label, name, options, value }: SelectProps) {
  return (
    <select aria-label={label} value={value} onChange={(event) => setParameters({ [name]: event.currentTarget.value })}>
      {Object.entries(options).map(([key, text]) => (
        <option key={key} value={key}>
          {text}
        </option>
      ))}
    </select>
  );
}
