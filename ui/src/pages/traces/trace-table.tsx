import { useState } from "preact/hooks";

import type { TraceSummary } from "../../api/types";
import { displayName, formatCount, formatDuration, formatTime } from "../../format";
import { Badge } from "../../components/badge";
import { Name, Names } from "../../components/name";
import { type Column, Table } from "../../components/table";
import { link } from "../../state/location";
import { isPhone } from "../../state/media";
import { addedColumns, hiddenColumns } from "./columns";
import { CompareBar, CompareCheckbox, type TraceIds } from "./compare-selection";
import { TraceName } from "./trace-name";

const MAX_NAMES = 4;
/** In rem. */
const ADDED_COLUMN_WIDTH = 10;
const MIN_TRACE_WIDTH = 13;

interface Props {
  traces: readonly TraceSummary[];
  /** Whether a link selects the span that matches the filter. */
  opensAtMatch: boolean;
  /** Whether the traces belong to the previous search, which may have had other columns. */
  isLoading: boolean;
}

/** The found traces in the order of the search. Users can select two to compare. */
export function TraceTable({ traces, opensAtMatch, isLoading }: Props) {
  const [selected, setSelected] = useState<TraceIds>([]);
  const added = addedColumns();
  const longest = Math.max(1, ...traces.map((trace) => trace.duration_ns));
  const columns: readonly Column<TraceSummary>[] = [
    {
      title: "Trace",
      cell: (trace) => (
        <>
          <CompareCheckbox trace={trace} selected={selected} setSelected={setSelected} />
          <a href={link(`/traces/${trace.trace_id}`, { span: (opensAtMatch && trace.matching_span) || "" })}>
            <TraceName trace={trace} />
          </a>
        </>
      ),
      width: "auto",
    },
    ...added.map((name, index) => ({
      title: name,
      cell: ({ values }: TraceSummary) =>
        isLoading ? "…" : <AttributeValue name={name} value={values[index] ?? null} />,
      width: ADDED_COLUMN_WIDTH,
    })),
    { title: "Start", cell: (trace) => formatTime(trace.start), width: 9, priority: 2 },
    {
      title: "Duration",
      cell: (trace) => (
        <span class="share">
          <i style={{ width: `${(trace.duration_ns / longest) * 100}%` }} />
          {formatDuration(trace.duration_ns)}
        </span>
      ),
      width: isPhone.value ? 6 : 10,
    },
    { title: "Spans", cell: (trace) => trace.spans.toLocaleString("en"), width: 5, priority: 3 },
    {
      title: "Errors",
      cell: (trace) => (trace.errors ? <Badge tone="bad">{formatCount(trace.errors)}</Badge> : "–"),
      width: 5,
      priority: 2,
    },
    { title: "Services", cell: (trace) => <ServiceNames names={trace.services} />, width: 13, priority: 3 },
  ];
  const shownColumns = columns.filter(({ title }) => !hiddenColumns().includes(title));
  const minWidth = shownColumns.reduce(
    (sum, { width }) => sum + (typeof width === "number" ? width : MIN_TRACE_WIDTH),
    0,
  );
  return (
    <div class="results" style={{ "--min-width": added.length ? `${minWidth}rem` : "0" }}>
      <Table
        caption="Traces"
        columns={added.length ? shownColumns.map(withoutPriority) : shownColumns}
        rows={traces}
        rowKey={(trace) => trace.trace_id}
      />
      <CompareBar selected={selected} setSelected={setSelected} />
    </div>
  );
}

/** Users who choose columns get all of them, also on narrow screens. */
function withoutPriority({ priority: _, ...column }: Column<TraceSummary>): Column<TraceSummary> {
  return column;
}

function AttributeValue({ name, value }: { name: string; value: string | null }) {
  if (name === "duration" && value) return <>{formatDuration(Number(value))}</>;
  return value ? <Name value={value} /> : <span class="quiet">{value === null ? "–" : "(empty)"}</span>;
}

function ServiceNames({ names }: { names: readonly string[] }) {
  const hiddenCount = names.length - MAX_NAMES;
  return (
    <span class="quiet" title={names.map(displayName).join(", ")}>
      <Names values={names.slice(0, MAX_NAMES)} />
      {hiddenCount > 0 && ` and ${hiddenCount} more`}
    </span>
  );
}
