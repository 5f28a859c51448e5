import { useMemo } from "preact/hooks";

import { useQuery } from "../../api/query";
import { useReleases } from "../../api/releases";
import type { MapEdge } from "../../api/types";
import { formatDuration, formatRate } from "../../format";
import { AddPromqlToDashboard } from "../../components/add-to-dashboard";
import { callRate } from "../../components/call-promql";
import { Chart } from "../../components/chart";
import { range, selectTimeRange } from "../../state/range";
import { QueryContent } from "../../components/query-content";
import { createRate, timeAxis } from "../../components/time-series";
import { waitName } from "./descriptions";
import type { EdgeOverTime } from "./types";

/** Call rate, errors and latency of an edge over time. */
export function EdgeCharts({ edge }: { edge: MapEdge }) {
  const path = `/api/v1/edges/${encodeURIComponent(edge.client)}/${encodeURIComponent(edge.server)}`;
  const query = useQuery<EdgeOverTime>(path, { ...range.value, connection: edge.connection });
  return <QueryContent query={query}>{(data) => <CallCharts edge={edge} data={data} />}</QueryContent>;
}

function CallCharts({ edge, data }: { edge: MapEdge; data: EdgeOverTime }) {
  const { releases } = useReleases([edge.client, edge.server]);
  const { times, coverage, calls, durations } = useMemo(() => {
    const points = data.series[0]?.points ?? [];
    const rate = createRate(data.step_ns);
    return {
      ...timeAxis(points, data.step_ns),
      calls: [
        { name: "calls", values: points.map((point) => rate(point.calls, point)) },
        { name: "failed", values: points.map((point) => rate(point.errors, point)) },
      ],
      durations: [
        { name: "caller", values: points.map((point) => point.client_ns.p95) },
        { name: "callee", values: points.map((point) => point.server_ns.p95) },
        { name: waitName(edge).toLowerCase(), values: points.map((point) => point.gap_ns.p95) },
      ].filter((line) => line.values.some((value) => value !== null)),
    };
  }, [data]);
  if (!times.length) return <p class="notice">No calls in this time range.</p>;
  const chart = { times, coverage, releases, onSelect: selectTimeRange };
  const rate = (metric: string) => `sum(${callRate(metric, { client: edge.client, server: edge.server })})`;
  const p95 = (side: string) => `histogram_quantile(0.95, ${rate(`${side}_seconds`)})`;
  const name = `${edge.client} → ${edge.server}`;
  const addCalls = (
    <AddPromqlToDashboard
      title={`Calls ${name}`}
      unit="/s"
      queries={{ calls: rate("total"), failed: rate("failed_total") }}
    />
  );
  const addLatency = (
    <AddPromqlToDashboard
      title={`Latency (p95) ${name}`}
      unit="s"
      queries={{ caller: p95("client"), callee: p95("server") }}
    />
  );
  return (
    <>
      <Chart title="Calls per second" format={formatRate} series={calls} actions={addCalls} {...chart} />
      <Chart title="Latency (p95)" format={formatDuration} series={durations} actions={addLatency} {...chart} />
    </>
  );
}
