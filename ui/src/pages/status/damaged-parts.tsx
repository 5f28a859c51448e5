import type { DamagedPart } from "../../api/schemas";
import { Card } from "../../components/card";
import { type Column, Table } from "../../components/table";
import { formatCount, formatTime } from "../../format";

const STATES: Record<DamagedPart["state"], string> = {
  unreadable: "cannot be read",
  set_aside: "set aside",
  missing: "missing",
  replaced: "no rows are lost",
};

const COLUMNS: Column<DamagedPart>[] = [
  { title: "Table", cell: (row) => row.table, width: "auto" },
  { title: "Part", cell: (row) => row.part, width: 12 },
  { title: "State", cell: (row) => STATES[row.state], width: 9 },
  { title: "Rows", cell: (row) => (row.rows ? formatCount(row.rows) : "unknown"), sortValue: (row) => row.rows ?? 0, width: 6 },
  { title: "From", cell: (row) => (row.from ? formatTime(row.from) : "–"), width: 12 },
  { title: "To", cell: (row) => (row.to ? formatTime(row.to) : "–"), width: 12 },
];

/** The parts of tables whose files are damaged or missing. */
export function DamagedParts({ parts }: { parts: DamagedPart[] }) {
  return (
    <Card title="Damaged parts" isFlush>
      <Table caption="Damaged parts" columns={COLUMNS} rows={parts} rowKey={(row) => `${row.table}/${row.part}/${row.state}`} />
      <p class="notice">
        Check the disk, and run <code>spanhouse verify</code> on the machine of Spanhouse.
      </p>
    </Card>
  );
}
