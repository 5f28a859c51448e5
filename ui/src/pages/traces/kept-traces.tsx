import { useQuery } from "../../api/query";
import type { ImportantTrace, ImportantTraces } from "../../api/schemas";
import { EmptyState } from "../../components/empty-state";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { type Column, Table } from "../../components/table";
import { formatCount, formatDuration, formatTime, formatTimeOrDate, plural } from "../../format";
import { link, parameter, setParameters } from "../../state/location";
import { range } from "../../state/range";
import { useTitle } from "../../state/title";

const MAX_TRACES = 500;
/** Pinned traces are the default, and are listed whatever their age. */
const REASONS = { "": "Pinned", incident: "Incidents", error: "Errors", failed: "Failed", slow: "Slow" };

const COLUMNS: readonly Column<ImportantTrace>[] = [
  { title: "Start", width: 10.5, priority: 2, cell: ({ start }) => formatTime(start) },
  { title: "Service", width: "auto", sortValue: ({ service }) => service, cell: ({ service }) => <Name value={service} /> },
  {
    title: "Operation",
    width: "auto",
    sortValue: ({ operation }) => operation,
    cell: ({ trace_id, operation }) => (
      <a href={link(`/traces/${trace_id}`)}>
        <Name value={operation} />
      </a>
    ),
  },
  { title: "Duration", width: 7, sortValue: (trace) => trace.duration_ns, cell: (trace) => formatDuration(trace.duration_ns) },
  { title: "Spans", width: 6, priority: 4, sortValue: ({ spans }) => spans, cell: ({ spans }) => formatCount(spans) },
  {
    title: "Errors",
    width: 6,
    priority: 3,
    sortValue: ({ errors }) => errors,
    cell: ({ errors }) => <span class={errors ? "bad" : "quiet"}>{formatCount(errors)}</span>,
  },
  { title: "Kept until", width: 7, priority: 2, cell: ({ kept_until }) => (kept_until ? formatTimeOrDate(kept_until) : "unpinned") },
];

/** The kept traces, by their reason. */
export function KeptTracesPage() {
  useTitle("Kept traces");
  const reason = parameter("reason");
  const service = parameter("service");
  const selection = reason ? { ...range.value, reason } : { from: "2000-01-01T00:00:00Z", reason: "pinned" };
  const query = useQuery<ImportantTraces>("/api/v1/important-traces", { ...selection, service, limit: MAX_TRACES });
  return (
    <>
      <div class="tools">
        <div class="choice" role="group" aria-label="Reason">
          {Object.entries(REASONS).map(([name, title]) => (
            <button key={name} type="button" aria-pressed={reason === name} onClick={() => setParameters({ reason: name })}>
              {title}
            </button>
          ))}
        </div>
        <input
          type="search"
          data-filter
          aria-label="Service"
          placeholder="Exact name of a service"
          value={service}
          onInput={(event) => setParameters({ service: event.currentTarget.value }, { replace: true })}
        />
      </div>
      <QueryContent query={query}>
        {({ traces, meta }) =>
          traces.length ? (
            <>
              {meta.truncated && (
                <p class="notice">
                  These are the latest {plural(traces.length, "trace")}. Enter a service{reason && " or select a shorter time range"}.
                </p>
              )}
              <Table caption="Kept traces" columns={COLUMNS} rows={traces} rowKey={({ trace_id }) => trace_id} />
            </>
          ) : (
            <EmptyState icon="bookmark" title={`No ${reason ? "such" : "pinned"} traces${service && " of this service"}`}>
              {reason
                ? "Spanhouse keeps these by itself, soon after they arrive. Try a longer time range."
                : "Open a trace and select Pin to keep it and its logs after other traces expire."}
            </EmptyState>
          )
        }
      </QueryContent>
    </>
  );
}
