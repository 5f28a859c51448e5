/** The log records of a trace, with their places in it. */
import { useMemo } from "preact/hooks";

import { type QueryResult, useQuery } from "../../api/query";
import type { TraceLogsAnswer } from "../../api/schemas";
import type { LogEntry } from "../logs/log-list";
import { useFile } from "./file-context";
import { type KeyValue, type OtlpTrace, attributeText, formatValue } from "./otlp";
import type { Trace } from "./trace";

const MAX_RECORDS = 5000;
/** Later records are rare, and *Reload* finds them. */
const FOLLOW_MS = 10 * 60_000;

export type TraceEntry = LogEntry & {
  /** The index of its span, or -1. */
  spanIndex: number;
  /** Nanoseconds since the start of the trace, with the clock correction of its service. */
  offset: number;
};

export interface TraceLogs extends QueryResult<TraceLogsAnswer> {
  /** The oldest first. */
  entries: readonly TraceEntry[];
}

export function useTraceLogs(id: string, trace: Trace): TraceLogs {
  const clocks = useMemo(() => (trace.spans.some(({ clockSkew }) => clockSkew) ? "corrected" : ""), [trace]);
  const age = Date.now() - (Number(trace.start) + trace.duration) / 1e6;
  const revision = useMemo(() => String(Date.now()), [trace]);
  const options = { refetchOnUpdate: age < FOLLOW_MS, seconds: 0, revision };
  const path = useFile() ? "" : `/api/v1/traces/${id}/logs`;
  const query = useQuery<TraceLogsAnswer>(path, { limit: MAX_RECORDS, clocks }, options);
  const entries = useMemo(() => {
    const logs = query.data?.logs ?? [];
    const indexes = logs.length ? spanIndexes(trace) : undefined;
    return logs.map((record) => ({
      ...record,
      spanIndex: indexes?.get(record.span_id ?? "") ?? -1,
      offset: Number(BigInt(record.time) - trace.start) + record.clock_correction_ns,
    }));
  }, [query.data, trace]);
  return { ...query, entries };
}

/** Return the entries of the spans from one index up to but excluding another. */
export function entriesOfSpans(entries: readonly TraceEntry[], start: number, end: number): TraceEntry[] {
  return entries.filter(({ spanIndex }) => spanIndex >= start && spanIndex < end);
}

/** Return the events of spans in the form of log records. */
export function spanEvents({ resourceSpans = [] }: OtlpTrace, trace: Trace): TraceEntry[] {
  const indexes = spanIndexes(trace);
  const spans = resourceSpans.flatMap(({ resource, scopeSpans = [] }) =>
    scopeSpans.flatMap(({ spans = [] }) => spans.map((span) => ({ ...span, resource }))),
  );
  return spans.flatMap(({ traceId, spanId, resource, events = [] }) => {
    const spanIndex = indexes.get(spanId) ?? -1;
    const span = trace.spans[spanIndex];
    if (!span) return [];
    return events.map(({ name = "", timeUnixNano: time = "0", attributes }, index): TraceEntry => {
      const exception = ["type", "message"].map((key) => attributeText(attributes, `exception.${key}`));
      return {
        ...{ id: `${spanId} ${index}`, isSpanEvent: true, time, trace_id: traceId, span_id: spanId, spanIndex },
        ...{ severity_number: 0, severity_text: "", scope: "", truncated: false, reported_time: null, line: null, event: name },
        offset: Number(BigInt(time) - trace.start) - span.clockSkew,
        service: trace.services[span.service] ?? "",
        severity: name === "exception" ? "error" : "unspecified",
        body: exception.filter(Boolean).join(": "),
        attributes: plainAttributes(attributes),
        resource: plainAttributes(resource?.attributes),
      };
    });
  });
}

const spanIndexes = ({ spans }: Trace) => new Map(spans.map(({ id }, index) => [id, index]));

function plainAttributes(attributes: readonly KeyValue[] = []): Record<string, string> {
  return Object.fromEntries(attributes.map(({ key, value }) => [key, formatValue(value)]));
}
