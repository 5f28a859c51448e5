import { useMemo } from "preact/hooks";

import { formatCount, formatDuration, formatPercent } from "../../format";
import { Name } from "../../components/name";
import { type Column, Table } from "../../components/table";
import { ServiceName } from "./service-name";
import { type OperationStatistics, statistics } from "./statistics";
import type { Trace } from "./trace";

/** The time spent by each service and operation. */
export function StatisticsTable({ trace }: { trace: Trace }) {
  const lines = useMemo(() => statistics(trace), [trace]);
  const totalSelfTime = lines.reduce((sum, line) => sum + line.selfTime, 0) || 1;
  const columns: readonly Column<OperationStatistics>[] = [
    {
      title: "Service",
      cell: (line) => <ServiceName trace={trace} service={line.service} />,
      sortValue: (line) => trace.services[line.service] ?? "",
      width: "auto",
    },
    { title: "Operation", cell: (line) => <Name value={line.name} />, sortValue: (line) => line.name, width: "auto" },
    { title: "Spans", cell: (line) => formatCount(line.count), sortValue: (line) => line.count, priority: 2 },
    {
      title: "Errors",
      cell: (line) => <span class={line.errors ? "bad" : ""}>{formatCount(line.errors)}</span>,
      sortValue: (line) => line.errors,
      priority: 2,
    },
    { title: "Total", cell: (line) => formatDuration(line.total), sortValue: (line) => line.total, priority: 2 },
    { title: "Max", cell: (line) => formatDuration(line.longest), sortValue: (line) => line.longest, priority: 4 },
    { title: "Self time", cell: (line) => formatDuration(line.selfTime), sortValue: (line) => line.selfTime },
    {
      title: "Share",
      cell: (line) => (
        <span class="share">
          <i style={{ width: `${(line.selfTime / totalSelfTime) * 100}%` }} />
          {formatPercent(line.selfTime / totalSelfTime)}
        </span>
      ),
      sortValue: (line) => line.selfTime,
      width: 9.5,
      priority: 3,
    },
  ];
  return (
    <Table caption="Operations" columns={columns} rows={lines} rowKey={(line) => `${line.service} ${line.name}`} />
  );
}
