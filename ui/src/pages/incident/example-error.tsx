import type { ErrorGroup } from "../../api/schemas";
import type { TraceSummary } from "../../api/types";
import { Name } from "../../components/name";
import { useTraceAnalysis } from "../trace/analysis-query";

/** What has failed in an example trace: its exception, or else the failure that has reached its matching span. */
export function ExampleError({ trace, errors }: { trace: TraceSummary; errors: readonly ErrorGroup[] }) {
  const [, , status] = trace.values;
  const group = errors.find(({ traces }) => traces.includes(trace.trace_id));
  if (!group && status !== "error") return null;
  return (
    <span class="example-error bad">
      {group ? <Name value={joinParts(group.type, group.summary)} /> : <Failure trace={trace} />}
    </span>
  );
}

function Failure({ trace: { trace_id, spans, matching_span } }: { trace: TraceSummary }) {
  const { findings, calls } = useTraceAnalysis(trace_id, spans);
  const failure = findings?.failures.find(({ path }) => path.some(({ span_id }) => span_id === matching_span));
  if (!failure) return <>Failed</>;
  const { origin, message } = failure;
  const place = origin.span_id === matching_span ? "" : `Began in ${origin.service} · ${origin.operation}`;
  const reason = message || calls.get(origin.span_id)?.status_code;
  return <Name value={joinParts(place, reason) || "Failed without a message"} />;
}

const joinParts = (...parts: (string | undefined)[]) => parts.filter(Boolean).join(": ");
