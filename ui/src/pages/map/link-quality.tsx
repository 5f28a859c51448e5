import type { TopologyEdge, TopologyNode } from "../../api/schemas";
import { Name } from "../../components/name";
import { type Column, Table } from "../../components/table";
import { formatBytes, formatCount, formatDuration, formatPercent, plural } from "../../format";
import { clientId, serverId } from "./graph";

const RELIABILITY: Column<TopologyNode | TopologyEdge> = {
  title: "Reliability",
  cell: ({ reliability }) => (reliability == null ? "–" : formatPercent(reliability)),
  sortValue: ({ reliability }) => reliability ?? -1,
  priority: 3,
};

const BANDWIDTH: Column<TopologyNode | TopologyEdge> = {
  title: "Bandwidth",
  cell: ({ bandwidth }) => (bandwidth == null ? "–" : `${formatBytes(bandwidth)}/s`),
  sortValue: ({ bandwidth }) => bandwidth ?? -1,
  priority: 3,
};

function textColumn<Row>(title: string, text: (row: Row) => string): Column<Row> {
  const cell = (row: Row) => <Name value={text(row) || "–"} />;
  return { title, cell, sortValue: text, width: "auto", length: (row) => text(row).length };
}

function capacityText({ capacity }: TopologyNode): string {
  const parts = [];
  if (capacity?.connections != null) parts.push(plural(capacity.connections, "connection"));
  if (capacity?.host_cpus) parts.push(plural(capacity.host_cpus, "CPU"));
  if (capacity?.host_memory_bytes) parts.push(formatBytes(capacity.host_memory_bytes));
  return parts.join(", ");
}

/** Return the columns for the quality of instances, without those that no instance reports. */
export function qualityColumns(instances: readonly TopologyNode[]): Column<TopologyNode>[] {
  const columns: Column<TopologyNode>[] = [RELIABILITY];
  if (instances.some(({ bandwidth }) => bandwidth != null)) columns.push(BANDWIDTH);
  if (instances.some(capacityText)) columns.push({ ...textColumn("Capacity", capacityText), priority: 4 });
  return columns;
}

const median = (edge: TopologyEdge) => edge.client_ns.p50 ?? edge.server_ns.p50;

const LINK_COLUMNS: readonly Column<TopologyEdge>[] = [
  textColumn("From", (edge) => edge.client),
  textColumn("To", (edge) => edge.server),
  { title: "Calls", cell: (edge) => formatCount(edge.calls), sortValue: (edge) => edge.calls, priority: 4 },
  { title: "p50", cell: (edge) => formatDuration(median(edge)), sortValue: (edge) => median(edge) ?? 0 },
  RELIABILITY,
  BANDWIDTH,
];

/** The links between nodes, the least reliable first. */
export function Links({ edges }: { edges: readonly TopologyEdge[] }) {
  const links = edges.filter((edge) => edge.client_type !== "user").sort((a, b) => a.reliability - b.reliability);
  if (!links.length) return null;
  const key = (edge: TopologyEdge) => JSON.stringify([clientId(edge), serverId(edge), edge.connection]);
  return (
    <>
      <h2>Links</h2>
      <Table caption="Links" columns={LINK_COLUMNS} rows={links} rowKey={key} />
    </>
  );
}
