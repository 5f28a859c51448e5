/** The operations of a service, the worst first. */
import { useMemo } from "preact/hooks";

import type { Operation, Operations } from "../../api/types";
import { Name } from "../../components/name";
import { matchesSearch } from "../../components/search-field";
import { type Column, Table } from "../../components/table";
import { spanFilter } from "../../filter/conditions";
import { link } from "../../state/location";
import type { Queue } from "../queues/types";
import { MarkedName, markedLength, numberColumns } from "../services/columns";
import { ListFilters, NoMatches, matchesMark } from "../services/list-filters";
import { type Marked, markRows } from "../services/marks";
import { type QueueMark, useQueueMarks } from "../services/queue-marks";

const MAX_CHARTED = 8;

type Row = Marked<Operation>;

/** Return the names of the worst operations that receive requests, or none if the charts have room for all. */
export function worstOperations(operations: readonly Operation[]): string[] {
  const entries = operations.filter(({ kind, requests }) => requests > 0 && ["server", "consumer"].includes(kind));
  const names = [...new Set(entries.map(({ operation }) => operation))];
  return names.length > MAX_CHARTED ? names.slice(0, MAX_CHARTED).sort() : [];
}

interface Props extends Operations {
  service: string;
  queues: readonly Queue[] | undefined;
}

export function OperationList({ service, operations, environments, meta, queues }: Props) {
  const queueMarks = useQueueMarks(queues).get(service);
  const marked = useMemo(() => {
    const isOnlyConsumer = operations.filter(({ kind }) => kind === "consumer").length === 1;
    // Spans of consumers are named after their queue, as in "process orders".
    const consumes = ({ kind, operation }: Operation, { queue }: QueueMark) =>
      kind === "consumer" && (isOnlyConsumer || operation.split(" ").includes(queue));
    return markRows(operations, meta, (row) => queueMarks?.filter((mark) => consumes(row, mark)).slice(0, 1) ?? []);
  }, [operations, queueMarks]);
  const candidates = marked.filter((row) => matchesSearch(row.operation));
  const rows = candidates.filter(matchesMark);
  return (
    <>
      <ListFilters noun="operation" total={operations.length} rows={candidates} environments={environments ?? []} />
      {rows.length ? (
        <Table caption="Operations" columns={columns(service, rows)} rows={rows} rowKey={rowKey} />
      ) : (
        <NoMatches noun="operation" />
      )}
    </>
  );
}

function rowKey({ kind, operation }: Row): string {
  return `${kind} ${operation}`;
}

function columns(service: string, rows: readonly Row[]): Column<Row>[] {
  const filter = ({ operation, kind }: Row, minDuration: number | null) =>
    spanFilter(service, { operation, kind, minDuration });
  const { columns, percentile, q } = numberColumns(rows, "Spans", filter);
  return [
    {
      title: "Operation",
      cell: (row) => (
        <MarkedName marks={row.marks}>
          <a href={link("/traces", { q: q(row), sort: "duration" })}>
            <Name value={row.operation} />
          </a>
        </MarkedName>
      ),
      sortValue: (row) => row.operation,
      width: "auto",
      length: (row) => markedLength(row.operation, row.marks),
    },
    { title: "Kind", cell: (row) => row.kind, sortValue: (row) => row.kind, priority: 3 },
    ...columns,
    percentile("max", 4),
  ];
}
