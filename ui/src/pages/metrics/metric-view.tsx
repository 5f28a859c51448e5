import { useMemo } from "preact/hooks";

import { type QueryResult, useQuery } from "../../api/query";
import { useReleases } from "../../api/releases";
import type { MetricAttributesAnswer, MetricPanel, TrendAnswer } from "../../api/schemas";
import type { MetricSeries } from "../../api/types";
import { serviceInFilter } from "../../filter/conditions";
import { useFilterDraft } from "../../filter/draft";
import { FilterInput } from "../../filter/input";
import { METRIC_SCHEMA } from "../../filter/schemas";
import { FilterError } from "../../filter/error";
import { describeLength, describeUnit, metricFormat } from "../../format";
import { Chart, ChartPlaceholder } from "../../components/chart";
import { range, selectTimeRange } from "../../state/range";
import { Name } from "../../components/name";
import { ErrorNotice, QueryContent } from "../../components/query-content";
import { InlineSelect } from "../../components/select";
import { linkHere, parameter, setParameters } from "../../state/location";
import { BaselineCharts } from "./baseline-charts";
import { metricLines, withoutNegativeForecasts } from "./derived-series";
import { OverTimeControls, TrendTable, comparedPeriod } from "./over-time";

const PERCENTILES = ["p50", "p90", "p95", "p99"];
const FIRST_GROUPS = 20;
/** As many as a panel can have. */
const MAX_GROUPS = 100;

const groupLimit = () => (parameter("groups") === "more" ? MAX_GROUPS : FIRST_GROUPS);

/** A metric over time. The URL selects its aggregation, grouping and filter, and what to derive from it. */
export function MetricView({ name }: { name: string }) {
  const selection = {
    ...range.value,
    metric: name,
    type: parameter("type"),
    unit: parameter("unit"),
    monotonic: parameter("monotonic"),
    aggregation: parameter("aggregation"),
    group_by: parameter("group_by") || "service",
    q: parameter("q"),
    limit: groupLimit(),
  };
  const offset = comparedPeriod()?.offset;
  const query = useQuery<MetricSeries>("/api/v1/metrics/query_range", {
    ...selection,
    compare: offset ? `${Math.round(offset * 1000)}ms` : parameter("compare"),
    moving_average: parameter("moving_average"),
  });
  // Trends are fitted to the original values, because averaged ones would make them look too certain.
  const trendPath = parameter("trend") || parameter("horizon") ? "/api/v1/metrics/trend" : "";
  const trendQuery = useQuery<TrendAnswer>(trendPath, { ...selection, horizon: parameter("horizon") });
  const answer = trendPath && !trendQuery.isLoading && !query.isLoading ? trendQuery.data : undefined;
  const trends = useMemo(() => answer && withoutNegativeForecasts(answer), [answer]);
  const hasFilterError = query.error?.parameter === "q";
  return (
    <section class="metric-view">
      <h2>
        <Name value={name} />
      </h2>
      {query.data?.metric.description && <p class="quiet">{query.data.metric.description}</p>}
      <div class="tools">
        <AggregationSelect query={query} />
        <GroupBySelect metric={name} />
        <SeriesFilter metric={name} query={query} />
      </div>
      <OverTimeControls />
      {query.data?.meta.refused && <p class="notice caution">{query.data.meta.refused}</p>}
      {!hasFilterError && (
        <QueryContent query={query} placeholder={<ChartPlaceholder title="" height={260} />}>
          {(data) => <MetricChart data={data} trends={trends} />}
        </QueryContent>
      )}
      {query.data?.meta.truncated && <MoreGroups shown={query.data.series.length} />}
      {trendQuery.error && !query.error && <ErrorNotice error={trendQuery.error} />}
      {trends && trends.trends.length > 0 && <TrendTable answer={trends} />}
      <BaselineCharts metric={name} />
    </section>
  );
}

function MoreGroups({ shown }: { shown: number }) {
  return (
    <p class="notice">
      Only the first {shown} groups are shown.{" "}
      {groupLimit() < MAX_GROUPS ? <a href={linkHere({ groups: "more" })}>Show up to {MAX_GROUPS}</a> : "Filter the series to see others."}
    </p>
  );
}

function MetricChart({ data, trends }: { data: MetricSeries; trends: TrendAnswer | undefined }) {
  const { metric, series, averaged_steps, compared_with } = data;
  const earlier = compared_with ? comparedPeriod()?.name : undefined;
  const [showsLine, showsForecast] = [parameter("trend") !== "", parameter("horizon") !== ""];
  const lines = useMemo(
    () => metricLines(data, { earlier, trends: trends?.trends ?? [], showsLine, showsForecast }),
    [data, trends, earlier, showsLine, showsForecast],
  );
  const onlyGroup = series.length === 1 ? series[0]?.group["service"] : undefined;
  const service = serviceInFilter(parameter("q")) ?? onlyGroup;
  const { releases } = useReleases(service ? [service] : []);
  if (series.length === 0) return <p class="notice">This metric has no values in this time range.</p>;
  const { format, suffix } = metricFormat(metric.value_unit);
  const average = averaged_steps > 1 && `moving average of ${describeLength(parameter("moving_average"))}`;
  const hasEarlierValues = series.some(({ points }) => points.some(({ previous }) => previous !== null));
  const estimates = [showsLine && "trend", showsForecast && trends?.trends.some(({ forecast }) => forecast) && "forecast"].filter(Boolean).join(" and ");
  const unforecast = showsForecast ? (trends?.trends.filter(({ forecast }) => !forecast).length ?? 0) : 0;
  const key = [
    earlier && (hasEarlierValues ? `Dashed: ${earlier}.` : `No values to compare with (${earlier}).`),
    estimates && `Dotted: ${estimates}.`,
    unforecast && `Too little history to forecast ${unforecast} of ${series.length} series for ${describeLength(parameter("horizon"))}.`,
  ];
  return (
    <Chart
      title={[metric.aggregation, describeUnit(suffix), average].filter(Boolean).join(", ")}
      format={format}
      {...lines}
      footnote={key.filter(Boolean).join(" ")}
      releases={releases}
      onSelect={selectTimeRange}
      height={260}
      panel={{
        type: "metric",
        metric: metric.name,
        metric_type: parameter("type"),
        metric_unit: parameter("unit"),
        monotonic: parameter("monotonic") as MetricPanel["monotonic"],
        aggregation: metric.aggregation,
        group_by: parameter("group_by") || "service",
        q: parameter("q"),
        limit: groupLimit(),
      }}
    />
  );
}

/** The aggregations that the metric type supports. If the URL contains an invalid one, the error lists them. */
function AggregationSelect({ query: { data, error } }: { query: QueryResult<MetricSeries> }) {
  const aggregations = error?.parameter === "aggregation" ? error.allowed : (data?.metric.aggregations ?? []);
  const options = aggregations.flatMap((aggregation) => (aggregation === "pNN" ? PERCENTILES : aggregation));
  const selected = parameter("aggregation") || data?.metric.aggregation || "";
  return (
    <InlineSelect
      label="Aggregation"
      value={selected}
      set={(aggregation) => setParameters({ aggregation })}
      options={[...new Set([selected, ...options])].map((aggregation) => [aggregation, aggregation])}
    />
  );
}

/** Groups the series by service or by an attribute with several values. */
function GroupBySelect({ metric }: { metric: string }) {
  const { data } = useQuery<MetricAttributesAnswer>(
    "/api/v1/metrics/attributes",
    { ...range.value, metric },
    { refetchOnUpdate: false },
  );
  const selected = parameter("group_by") || "service";
  const attributes =
    data?.attributes.filter((attribute) => attribute.values_total > 1).map((attribute) => attribute.name) ?? [];
  return (
    <InlineSelect
      label="Group by"
      value={selected}
      set={(group_by) => setParameters({ group_by })}
      options={[...new Set([selected, "service", ...attributes])].map((name) => [name, name.replace(/^point\./, "")])}
    />
  );
}

/** A filter for the series of the metric. */
function SeriesFilter({ metric, query: { error } }: { metric: string; query: QueryResult<MetricSeries> }) {
  const { text, setText, onSubmit } = useFilterDraft();
  const filterError = error?.parameter === "q" ? error : undefined;
  return (
    <form class="series-filter" onSubmit={onSubmit}>
      <label for="only">Filter</label>
      <FilterInput
        id="only"
        text={text}
        setText={setText}
        placeholder='service = "cart"'
        schema={METRIC_SCHEMA}
        valueParameters={{ metric }}
        error={filterError}
        errorId="only-problem"
      />
      {filterError && <FilterError id="only-problem" filter={parameter("q")} error={filterError} />}
    </form>
  );
}
