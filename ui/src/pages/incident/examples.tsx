/** Traces that show an incident, each with the span at which it begins. */
import { type QueryResult, useLoad } from "../../api/query";
import type { ErrorGroup, ErrorsAnswer } from "../../api/schemas";
import type { TraceSummary, Traces } from "../../api/types";
import { Card } from "../../components/card";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { type Column, Table } from "../../components/table";
import { joinConditions } from "../../filter/conditions";
import { formatDuration, formatTime } from "../../format";
import { link } from "../../state/location";
import type { Alert, Incident } from "../alerts/types";
import { ExampleError } from "./example-error";
import { minutesBefore } from "./period";

const COUNT = 3;
const JOB_MINUTES = 6 * 60;
/** Longer filters would exceed the limits of the API. */
export const MAX_SERVICES = 20;

export interface Examples {
  traces: readonly TraceSummary[];
  /** The exceptions of their spans, the most frequent first. */
  errors: readonly ErrorGroup[];
  /** Whether the cause names traces that are no longer stored. */
  hasExpired: boolean;
  /** The URL of the search for all such traces. */
  searchLink: string;
}

export const anyOf = (field: string, values: readonly string[]) =>
  values.length ? `${field} in (${values.map((value) => JSON.stringify(value)).join(", ")})` : "";

export const hasFailedJob = (alerts: readonly Alert[]) => alerts.some(({ name }) => name === "JobFailed");

/** Load the examples of the cause. Without any, load the latest failed traces of the incident's services. */
export function useExamples({ cause, services, started, ended }: Incident, alerts: readonly Alert[]): QueryResult<Examples> {
  const ids = cause?.traces ?? [];
  const q = ids.length ? (cause?.q ?? "") : joinConditions([anyOf("service", services.slice(0, MAX_SERVICES)), "status = error"]);
  const examined = ids.length ? cause?.comparison : undefined;
  // A span can lie outside of the range in which its request began. The alert of a job waits for retries.
  const period = {
    from: minutesBefore(examined?.from ?? started, hasFailedJob(alerts) ? JOB_MINUTES : 5),
    to: examined ? minutesBefore(examined.to, -5) : (ended ?? undefined),
  };
  return useLoad(
    services.length ? JSON.stringify([ids, q, period]) : "",
    async (fetch) => {
      const within = (traceIds: readonly string[]) => ({ ...period, q: joinConditions([anyOf("trace_id", traceIds), q]), limit: COUNT });
      const { traces } = await fetch<Traces>("/api/v1/traces", { ...within(ids), columns: "service,operation,status,duration" });
      const failed = traces.filter(({ errors }) => errors > 0).map(({ trace_id }) => trace_id);
      const errors = failed.length ? (await fetch<ErrorsAnswer>("/api/v1/errors", within(failed))).groups : [];
      const searchLink = link("/traces", { q, range: "", from: period.from, to: period.to ?? "" });
      return { traces, errors, hasExpired: ids.length > 0 && !traces.length, searchLink };
    },
    { refetchOnUpdate: false },
  );
}

export function exampleLink({ trace_id, matching_span }: TraceSummary): string {
  return link(`/traces/${trace_id}`, { span: matching_span ?? "" });
}

export function ExampleTraces({ query }: { query: QueryResult<Examples> }) {
  const { data, error } = query;
  if (!error && !data?.traces.length && !data?.hasExpired) return null;
  return (
    <Card title="Example traces" isFlush={!!data?.traces.length} actions={data && <a href={data.searchLink}>Find more</a>}>
      <QueryContent query={query}>
        {({ traces, errors }) =>
          traces.length ? (
            <Table caption="Example traces" columns={columns(errors)} rows={traces} rowKey={(row) => row.trace_id} />
          ) : (
            <p class="quiet">The traces of this incident are no longer stored.</p>
          )
        }
      </QueryContent>
    </Card>
  );
}

const spanName = ({ values, root_service, root_operation }: TraceSummary) => `${values[0] ?? root_service} · ${values[1] ?? root_operation}`;
const spanDuration = ({ values, duration_ns }: TraceSummary) => Number(values[3] ?? duration_ns);

function columns(errors: readonly ErrorGroup[]): Column<TraceSummary>[] {
  return [
    {
      title: "Operation",
      cell: (row) => (
        <>
          <a href={exampleLink(row)}>
            <Name value={spanName(row)} />
          </a>
          <ExampleError trace={row} errors={errors} />
        </>
      ),
      width: "auto",
    },
    { title: "Duration", cell: (row) => formatDuration(spanDuration(row)), sortValue: spanDuration },
    { title: "Time", cell: (row) => formatTime(row.start), sortValue: (row) => Number(row.start), width: 9, priority: 2 },
  ];
}
