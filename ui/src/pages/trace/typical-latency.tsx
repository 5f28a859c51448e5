import { useQuery } from "../../api/query";
import type { OperationsAnswer } from "../../api/schemas";
import { ENVIRONMENT } from "../../conventions";
import { formatDuration, plural } from "../../format";
import { parameter } from "../../state/location";
import { attributeValues } from "./otlp";
import type { SpanDetails } from "./span-details";
import type { Span, Trace } from "./trace";
import { latencyRank } from "./latency-rank";

const HALF_HOUR_NS = 1_800_000_000_000n;

/** Compares the duration of a span with others of its operation and environment in the hour around the trace. */
export function TypicalLatency({ trace, span, details }: { trace: Trace; span: Span; details: SpanDetails | undefined }) {
  // The URL changes only after a span stays selected, so moving through the list sends no requests.
  const isSettled = parameter("span") === span.id && details !== undefined;
  const resource = attributeValues(details?.resource.attributes);
  const environment = String(ENVIRONMENT.map((key) => resource[key]).find(Boolean) ?? "");
  const service = encodeURIComponent(trace.services[span.service] ?? "");
  const { data, error, isLoading } = useQuery<OperationsAnswer>(
    isSettled ? `/api/v1/services/${service}/operations` : "",
    { environment, from: String(trace.start - HALF_HOUR_NS), to: String(trace.start + BigInt(Math.ceil(trace.duration)) + HALF_HOUR_NS) },
  );
  if (!isSettled || isLoading) return <>…</>;
  if (error) return <span class="quiet">could not be loaded: {error.detail}</span>;
  const distribution = data?.operations.find(
    (operation) => operation.operation === span.name && operation.kind === span.kind,
  )?.latency_ns;
  const rank = distribution && latencyRank(distribution, span.end - span.start);
  if (!distribution || !rank) return <span class="quiet">no other spans within half an hour</span>;
  return (
    <>
      {rank} of {plural(distribution.n, "span")} (p50 {formatDuration(distribution.p50)}, p95{" "}
      {formatDuration(distribution.p95)})
    </>
  );
}
