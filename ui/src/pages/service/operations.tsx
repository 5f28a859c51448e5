/** The operations of a service: its requests, its outgoing calls and its inner steps, each with the worst first. */
import { useMemo } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { CallTargetsAnswer, ServiceHealth } from "../../api/schemas";
import type { Operation, Operations } from "../../api/types";
import { Card } from "../../components/card";
import { Name } from "../../components/name";
import { matchesSearch } from "../../components/search-field";
import { type Column, Table } from "../../components/table";
import { spanFilter } from "../../filter/conditions";
import { link } from "../../state/location";
import { isLive, range } from "../../state/range";
import type { Queue } from "../queues/types";
import { MarkedName, markedLength, numberColumns } from "../services/columns";
import { ListFilters, NoMatches, matchesMark } from "../services/list-filters";
import { type Marked, markRows, someErrorsMarks } from "../services/marks";
import { type QueueMark, useQueueMarks } from "../services/queue-marks";
import { findTargets } from "./call-targets";
import { shownState } from "./service-health";
import { viewLink } from "./views";

const MAX_WORST = 5;
/** A caption also names the parameter for the sort order, so that of requests is the one that older links have. */
const SECTIONS = [
  { role: "request", title: "Requests", caption: "Operations" },
  { role: "call", title: "Outgoing calls", caption: "Outgoing calls" },
  { role: "step", title: "Inner steps", caption: "Inner steps" },
] as const;

type Row = Marked<Operation> & {
  targets: string;
  /** Whether it is a call without targets in a sample of the spans, so that it can still have some. */
  isOutsideSample: boolean;
};

interface Props extends Operations {
  service: string;
  queues: readonly Queue[] | undefined;
  health: ServiceHealth | undefined;
}

function useRows({ service, operations, meta, queues, health }: Props): Row[] {
  const queueMarks = useQueueMarks(queues).get(service);
  const callCount = operations.filter(({ role }) => role === "call").length;
  // Targets are read from spans and rarely change, so they are loaded again only for a new call.
  const answer = useQuery<CallTargetsAnswer>(
    callCount ? `/api/v1/services/${encodeURIComponent(service)}/call-targets` : "",
    range.value,
    { refetchOnUpdate: false, revision: String(callCount) },
  ).data;
  const isFailingNow = isLive.value && health !== undefined && health.errors > 0 && shownState(health) === "failing";
  return useMemo(() => {
    const isConsumer = ({ kind, role }: Operation) => kind === "consumer" && role === "request";
    const isOnlyConsumer = operations.filter(isConsumer).length === 1;
    // Spans of consumers are named after their queue, as in "process orders".
    const consumes = (row: Operation, { queue }: QueueMark) =>
      isConsumer(row) && (isOnlyConsumer || row.operation.split(" ").includes(queue));
    const furtherMarks = (row: Operation) => [
      ...(queueMarks?.filter((mark) => consumes(row, mark)).slice(0, 1) ?? []),
      ...(isFailingNow ? someErrorsMarks(row) : []),
    ];
    const isSample = answer !== undefined && (answer.is_sample || answer.meta.truncated);
    return markRows(operations, meta, furtherMarks).map((row) => {
      const isCall = row.role === "call";
      const targets = isCall ? findTargets(row, answer?.calls ?? []).join(", ") : "";
      return { ...row, targets, isOutsideSample: isCall && isSample && !targets };
    });
  }, [operations, queueMarks, answer, isFailingNow]);
}

export function WorstOperations(props: Props) {
  return <Sections {...props} rows={useRows(props)} limit={MAX_WORST} />;
}

export function OperationList(props: Props) {
  const candidates = useRows(props).filter((row) => matchesSearch(`${row.operation} ${row.targets}`));
  const rows = candidates.filter(matchesMark);
  return (
    <>
      <ListFilters noun="operation" total={props.operations.length} rows={candidates} />
      {rows.length ? <Sections {...props} rows={rows} limit={Infinity} /> : <NoMatches noun="operation" />}
    </>
  );
}

/** A table for each role that has rows. */
function Sections({ service, rows, limit }: Props & { rows: readonly Row[]; limit: number }) {
  // All tables get the same columns, so that their numbers line up.
  const nameLength = rows.reduce((max, row) => Math.max(max, markedLength(`${row.operation} ${row.targets}`, row.marks)), 0);
  const columns = createColumns(service, nameLength);
  return (
    <div class="stack">
      {SECTIONS.map((section) => {
        const ofRole = rows.filter(({ role }) => role === section.role);
        if (!ofRole.length) return null;
        const actions = ofRole.length > limit && <a href={viewLink(service, "operations")}>Show all {ofRole.length}</a>;
        return (
          <Card key={section.role} title={section.title} actions={actions} isFlush>
            <Table caption={section.caption} columns={columns} rows={ofRole.slice(0, limit)} rowKey={rowKey} />
          </Card>
        );
      })}
    </div>
  );
}

function Targets({ targets, isOutsideSample }: Row) {
  if (isOutsideSample) {
    return (
      <i class="quiet call-targets" title="Targets are read from a sample of the spans. Select a shorter time range.">
        → target not sampled
      </i>
    );
  }
  return targets ? (
    <span class="quiet call-targets">
      → <Name value={targets} />
    </span>
  ) : null;
}

function rowKey({ kind, operation }: Row): string {
  return `${kind} ${operation}`;
}

function createColumns(service: string, nameLength: number): Column<Row>[] {
  // A request can have its name from an inner span of another kind.
  const filter = ({ operation, kind, span_names }: Row, minDuration: number | null = null) =>
    spanFilter(service, { operation, minDuration, ...(span_names.includes(operation) && { kind }) });
  const { columns, percentile, q } = numberColumns(filter);
  return [
    {
      title: "Operation",
      cell: (row) => (
        <MarkedName marks={row.marks}>
          <a href={link("/traces", { q: q(row), sort: "duration" })}>
            <Name value={row.operation} />
          </a>
          <Targets {...row} />
        </MarkedName>
      ),
      sortValue: (row) => row.operation,
      width: "auto",
      length: () => nameLength,
    },
    { title: "Kind", cell: (row) => row.kind, sortValue: (row) => row.kind, priority: 3 },
    ...columns,
    percentile("max"),
  ];
}
