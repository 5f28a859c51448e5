import type { DataUsage } from "../../api/schemas";
import { Card } from "../../components/card";
import { type Column, Table } from "../../components/table";
import { formatBytes, formatDuration } from "../../format";

const NAMES: Record<string, string> = {
  spans: "Spans",
  logs: "Logs",
  important: "Kept traces",
  metrics: "Metrics",
  rollups: "Rollups",
  other: "Other",
};

const COLUMNS: Column<DataUsage & { name: string }>[] = [
  { title: "Data", cell: (row) => row.name, width: "auto" },
  { title: "Size", cell: (row) => formatBytes(row.bytes), sortValue: (row) => row.bytes, width: 6 },
  {
    title: "Per day",
    cell: (row) => (row.bytes_per_day === null ? "–" : formatBytes(row.bytes_per_day)),
    sortValue: (row) => row.bytes_per_day ?? 0,
    width: 6,
  },
  { title: "Oldest", cell: (row) => age(row.oldest), sortValue: (row) => -Number(row.oldest ?? 1e19), width: 8 },
];

const COLD_COLUMN: (typeof COLUMNS)[number] = {
  title: "Cold",
  cell: (row) => (row.cold_bytes ? formatBytes(row.cold_bytes) : "–"),
  sortValue: (row) => row.cold_bytes,
  width: 6,
};

/** The size, growth and age of each kind of data. */
export function DiskUsage({ data }: { data: Record<string, DataUsage> }) {
  const rows = Object.entries(data).map(([kind, usage]) => ({ ...usage, name: NAMES[kind] ?? kind }));
  const columns = rows.some((row) => row.cold_bytes) ? COLUMNS.toSpliced(2, 0, COLD_COLUMN) : COLUMNS;
  return (
    <Card title="Disk usage" isFlush>
      <Table caption="Disk usage" columns={columns} rows={rows} rowKey={(row) => row.name} />
    </Card>
  );
}

export function age(ns: string | null): string {
  return ns ? formatDuration(Math.max(0, Date.now() * 1e6 - Number(ns))) : "–";
}
