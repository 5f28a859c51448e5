import { useMemo } from "preact/hooks";

import { useQuery } from "../../api/query";
import { ERRORS_COLUMN, RATE_COLUMN, durationColumn } from "../../components/call-columns";
import { AddPromqlToDashboard } from "../../components/add-to-dashboard";
import { callRate } from "../../components/call-promql";
import { Chart } from "../../components/chart";
import type { ChartProps } from "../../components/chart-series";
import { QueryContent } from "../../components/query-content";
import { ServiceLink } from "../../components/service-link";
import { StateLabel } from "../../components/state";
import { type Column, Table } from "../../components/table";
import { createRate, timeAxis } from "../../components/time-series";
import { formatCount, formatDuration, formatExactPercent, formatPercent, plural } from "../../format";
import { link } from "../../state/location";
import { range, selectTimeRange } from "../../state/range";
import { StatementList } from "./statement-list";
import type { Caller, Database, DatabaseOverTime, Statements } from "./types";

const CALLER_COLUMNS: readonly Column<Caller>[] = [
  {
    title: "Service",
    cell: (caller) => <ServiceLink name={caller.service} />,
    sortValue: (caller) => caller.service,
    width: "auto",
  },
  RATE_COLUMN,
  { ...ERRORS_COLUMN, priority: 2 },
  durationColumn("p95", (caller) => caller.latency_ns.p95),
  { ...durationColumn<Caller>("Total time", (caller) => caller.total_ns), width: 7.5, priority: 3 },
];

/** The charts, callers and statements of one database. */
export function DatabaseView({ name }: { name: string }) {
  const query = useQuery<DatabaseOverTime>(`/api/v1/databases/${encodeURIComponent(name)}`, range.value);
  const statements = useQuery<Statements>("/api/v1/statements", { ...range.value, database: name });
  const q = statements.data?.q;
  return (
    <QueryContent query={query}>
      {(data) => (
        <>
          <p>
            <Summary database={data.database} /> <a href={link("/map", { service: name })}>Service map</a>
            {q && " · "}
            {q && <a href={link("/traces", { q })}>Traces</a>}
          </p>
          <DatabaseCharts data={data} />
          <h2>Callers</h2>
          <Table
            caption="Callers"
            columns={CALLER_COLUMNS}
            rows={data.database.callers}
            rowKey={(row) => row.service}
          />
          <h2>Statements</h2>
          <QueryContent query={statements}>{(answer) => <StatementList answer={answer} />}</QueryContent>
        </>
      )}
    </QueryContent>
  );
}

function Summary({ database: { state, calls, error_ratio, latency_ns, previous_latency_ns } }: { database: Database }) {
  return (
    <>
      {state !== "ok" && <StateLabel state={state} />} {plural(calls, "call")}, {formatPercent(error_ratio)} failed. p95
      is {formatDuration(latency_ns.p95)}
      {previous_latency_ns.p95 !== null &&
        `, and was ${formatDuration(previous_latency_ns.p95)} in the previous period`}
      .
    </>
  );
}

function DatabaseCharts({ data }: { data: DatabaseOverTime }) {
  const charts = useMemo(() => toCharts(data), [data]);
  return (
    <section class="charts" aria-label="Over time">
      {charts.map((chart) => (
        <Chart key={chart.title} {...chart} onSelect={selectTimeRange} />
      ))}
    </section>
  );
}

function toCharts({ database, points, step_ns }: DatabaseOverTime): readonly ChartProps[] {
  const [axis, rate] = [timeAxis(points, step_ns), createRate(step_ns)];
  const calls = { name: "calls", values: points.map((point) => rate(point.calls, point)) };
  const errors = { name: "failed", values: points.map((point) => (point.calls ? point.errors / point.calls : null)) };
  const percentiles = (["p50", "p95", "p99"] as const).map((name) => ({
    name,
    values: points.map((point) => point.latency_ns[name]),
  }));
  const labels = { connection_type: "database", server: database.name };
  const rateOf = (metric: string) => `sum(${callRate(metric, labels)})`;
  const quantile = (share: number) => `histogram_quantile(${share}, ${rateOf("client_seconds")})`;
  const caption = (title: string, unit: string, queries: Record<string, string>) => ({
    title,
    actions: <AddPromqlToDashboard title={`${title} of ${database.name}`} unit={unit} queries={queries} />,
  });
  const failedShare = `(${rateOf("failed_total")} or vector(0)) / ${rateOf("total")}`;
  const quantiles = { p50: quantile(0.5), p95: quantile(0.95), p99: quantile(0.99) };
  return [
    { ...caption("Calls per second", "/s", { calls: rateOf("total") }), format: formatCount, ...axis, series: [calls] },
    { ...caption("Error rate", "ratio", { failed: failedShare }), format: formatExactPercent, ...axis, series: [errors] },
    { ...caption("Latency", "s", quantiles), format: formatDuration, ...axis, series: percentiles },
  ];
}
