import type { TopologyEdge, TopologyNode } from "../../api/schemas";
import { Name } from "../../components/name";
import { type Column, Table } from "../../components/table";
import { formatBytes, formatCount, formatDuration, formatPercent, plural } from "../../format";
import { clientId, createNodeId, serverId } from "./graph";

const RELIABILITY: Column<TopologyNode | TopologyEdge> = {
  title: "Reliability",
  cell: ({ reliability }) => (reliability == null ? "–" : formatPercent(reliability)),
  sortValue: ({ reliability }) => reliability ?? -1,
};

const BANDWIDTH: Column<TopologyNode | TopologyEdge> = {
  title: "Bandwidth",
  cell: ({ bandwidth }) => (bandwidth == null ? "–" : `${formatBytes(bandwidth)}/s`),
  sortValue: ({ bandwidth }) => bandwidth ?? -1,
  priority: 2,
};

function textColumn<Row>(title: string, text: (row: Row) => string): Column<Row> {
  const cell = (row: Row) => <Name value={text(row) || "–"} />;
  return { title, cell, sortValue: text, width: "auto", length: (row) => text(row).length };
}

function capacityText({ capacity }: TopologyNode): string {
  const parts = [];
  if (capacity?.connections != null) parts.push(plural(capacity.connections, "connection"));
  if (capacity?.host_cpus) parts.push(plural(capacity.host_cpus, "CPU"));
  if (capacity?.host_memory_bytes) parts.push(`${formatBytes(capacity.host_memory_bytes)} of memory`);
  return parts.join(", ");
}

/** Instance ids are often random, so the service comes first. */
const nodeText = (node: TopologyNode) => [...new Set([...node.services, node.name])].join(" · ");
const median = (edge: TopologyEdge) => edge.client_ns.p50 ?? edge.server_ns.p50;
const linkKey = (edge: TopologyEdge) => JSON.stringify([clientId(edge), serverId(edge), edge.connection]);

const PEER_COLUMNS = [textColumn("Instance", nodeText), textColumn("Capacity", capacityText), RELIABILITY, BANDWIDTH];

/** The reliability and bandwidth of peers and their links. The least reliable links come first. */
export function LinkQuality({ nodes, edges }: { nodes: TopologyNode[]; edges: TopologyEdge[] }) {
  const peers = nodes.filter((node) => node.type === "service");
  const links = edges.filter((edge) => edge.client_type !== "user").sort((a, b) => a.reliability - b.reliability);
  const names = new Map(nodes.map((node) => [createNodeId(node.type, node.name), nodeText(node)]));
  const linkColumns: Column<TopologyEdge>[] = [
    textColumn("From", (edge) => names.get(clientId(edge)) ?? edge.client),
    textColumn("To", (edge) => names.get(serverId(edge)) ?? edge.server),
    { title: "Calls", cell: (edge) => formatCount(edge.calls), sortValue: (edge) => edge.calls, priority: 4 },
    { title: "p50", cell: (edge) => formatDuration(median(edge)), sortValue: (edge) => median(edge) ?? 0, priority: 3 },
    RELIABILITY,
    BANDWIDTH,
  ];
  return (
    <>
      <h2>Capacity and traffic</h2>
      <Table<TopologyNode> caption="Capacity" columns={PEER_COLUMNS} rows={peers} rowKey={(peer) => peer.name} />
      {links.length > 0 && (
        <>
          <h2>Links</h2>
          <Table caption="Links" columns={linkColumns} rows={links} rowKey={linkKey} />
        </>
      )}
    </>
  );
}
