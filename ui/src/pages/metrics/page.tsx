import { useQuery } from "../../api/query";
import type { Metric, Metrics } from "../../api/types";
import { displayName, formatCount } from "../../format";
import { Name, Names } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { SearchField, searchText } from "../../components/search-field";
import { type Column, Table } from "../../components/table";
import { link, parameter } from "../../state/location";
import { range } from "../../state/range";
import { MetricView } from "./metric-view";
import "./metrics.css";

const COLUMNS: readonly Column<Metric>[] = [
  {
    title: "Metric",
    cell: (metric) => <MetricLink metric={metric} />,
    sortValue: (metric) => metric.name,
    width: "auto",
  },
  {
    title: "Type",
    cell: (metric) => metric.type.replaceAll("_", " "),
    sortValue: (metric) => metric.type,
    width: 11,
    priority: 3,
  },
  { title: "Unit", cell: (metric) => metric.unit, priority: 3 },
  { title: "Series", cell: (metric) => formatCount(metric.series), sortValue: (metric) => metric.series, priority: 2 },
  {
    title: "Services",
    cell: (metric) => (
      <span class="quiet" title={metric.services.map(displayName).join(", ")}>
        <Names values={metric.services} />
      </span>
    ),
    width: "auto",
    priority: 2,
  },
];

/** A link to a metric. It includes the properties in which metrics of the same name differ. */
function MetricLink({ metric: { name, type, unit, monotonic, conflicts, description } }: { metric: Metric }) {
  const properties = { type, unit, monotonic: String(monotonic) };
  const distinguishingProperties = Object.fromEntries(conflicts.map((property) => [property, properties[property]]));
  const listState = { search: searchText(), "sort-metrics": parameter("sort-metrics") };
  return (
    <a href={link("/metric", { name, ...distinguishingProperties, ...listState })} title={description}>
      <Name value={name} />
    </a>
  );
}

/** All received metrics, and a chart of the selected one. */
export function MetricsPage() {
  const name = parameter("name");
  const search = searchText();
  const query = useQuery<Metrics>("/api/v1/metrics", { ...range.value, name: search, limit: 1000 });
  return (
    <>
      {name && <MetricView key={name} name={name} />}
      <SearchField label="Find" isMainFilter={!name} />
      <QueryContent query={query}>
        {({ metrics, total }) =>
          metrics.length === 0 ? (
            <p class="notice">{search ? "No metric name contains this text." : "No metrics in this time range."}</p>
          ) : (
            <>
              <p class="notice">
                {metrics.length === total ? `${total} metrics` : `${metrics.length} of ${total} metrics`}
              </p>
              <Table
                caption="Metrics"
                columns={COLUMNS}
                rows={metrics}
                rowKey={(metric) => `${metric.name} ${metric.type} ${metric.unit}`}
              />
            </>
          )
        }
      </QueryContent>
    </>
  );
}
