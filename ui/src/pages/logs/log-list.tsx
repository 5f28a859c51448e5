import "./logs.css";

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { ContextAnswer, LogRecord } from "../../api/schemas";
import { Badge } from "../../components/badge";
import { FormDialog } from "../../components/form-dialog";
import { Icon } from "../../components/icon";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { plural } from "../../format";
import { link } from "../../state/location";
import { LogDetails } from "./log-details";
import { LogSeverity, SEVERITIES } from "./severity";
import { attributesBeside, formatLogTime, visibleText } from "./text";

/** No row is wide enough for more. */
const MAX_LINE_LENGTH = 500;
const MAX_PAIRS = 8;
const CONTEXT_STEP = 50;
const MAX_CONTEXT = 1000;

/** A log record, or a span event in the same form. */
export type LogEntry = LogRecord & { isSpanEvent?: boolean };

interface Props<Entry> {
  label: string;
  records: readonly Entry[];
  /** Within a trace: the time and the link of a row, instead of the time of day and the link to the trace. */
  inTrace?: { time: (record: Entry) => string; link?: (record: Entry) => ComponentChildren };
  /** In a context: the id of the record in its middle. */
  currentId?: string;
}

/** Log records, one in each row. A click shows all of a record. */
export function LogList<Entry extends LogEntry>({ label, records, inTrace, currentId }: Props<Entry>) {
  const [context, setContext] = useState<string>();
  return (
    <>
      <ol class={inTrace ? "log-list of-trace" : "log-list"} aria-label={label}>
        {records.map((record) => (
          <Row
            key={record.id}
            record={record}
            time={inTrace ? inTrace.time(record) : formatLogTime(record.time)}
            isCurrent={record.id === currentId}
            showContext={currentId || record.isSpanEvent ? undefined : () => setContext(record.id)}
          >
            {inTrace ? inTrace.link?.(record) : <TraceLink record={record} />}
          </Row>
        ))}
      </ol>
      {context && <Context id={context} close={() => setContext(undefined)} />}
    </>
  );
}

interface RowProps {
  record: LogEntry;
  time: string;
  isCurrent: boolean;
  showContext: (() => void) | undefined;
  /** A link. */
  children: ComponentChildren;
}

function Row({ record, time, isCurrent, showContext, children }: RowProps) {
  const [isOpen, setOpen] = useState(false);
  const ref = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (isCurrent) ref.current?.scrollIntoView({ block: "center" });
  }, []);
  const { isSpanEvent, severity, service, body, event } = record;
  const [line = "", ...moreLines] = (body || event).trim().split("\n");
  return (
    <li ref={ref} class={isOpen ? "open" : undefined} aria-current={isCurrent || undefined} data-row>
      <div class="log-line">
        <button type="button" class="plain" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          <Icon name={isOpen ? "chevron" : "chevron-right"} />
          <time>{time}</time>{" "}
          {isSpanEvent ? <Badge tone={SEVERITIES[severity].tone}>Event</Badge> : <LogSeverity severity={severity} />}{" "}
          <span class="quiet">
            <Name value={service} />
          </span>{" "}
          <span class="log-text" data-attributes={isSpanEvent ? "" : summarize(record)}>
            {visibleText(line.trimEnd().slice(0, MAX_LINE_LENGTH)) || <span class="quiet">(no message)</span>}
            {moreLines.length > 0 && <span class="quiet"> +{plural(moreLines.length, "line")}</span>}
          </span>
        </button>
        {children}
      </div>
      {isOpen && <LogDetails record={record} showContext={showContext} />}
    </li>
  );
}

/** Return the first attributes as `key=value`, which tell records with the same message apart. */
function summarize({ attributes, body }: LogRecord): string {
  const shown = attributesBeside(body.slice(0, MAX_LINE_LENGTH), attributes).filter(([key]) => !/^(exception\.stacktrace|code\.|log\.file\.)/.test(key));
  const pairs = shown.slice(0, MAX_PAIRS).map(([key, value]) => `  ${key}=${JSON.stringify(value)}`);
  return visibleText(pairs.join("").slice(0, MAX_LINE_LENGTH)).replaceAll("\n", " ");
}

function TraceLink({ record: { trace_id, span_id } }: { record: LogRecord }) {
  return trace_id ? <a href={link(`/traces/${trace_id}`, { span: span_id ?? "" })}>Trace</a> : null;
}

/** The records that the same source has written before and after one, whatever the filter is. */
function Context({ id, close }: { id: string; close: () => void }) {
  const [count, setCount] = useState(CONTEXT_STEP);
  const path = `/api/v1/logs/${id}/context`;
  const query = useQuery<ContextAnswer>(path, { before: count, after: count }, { refetchOnUpdate: false });
  const { logs = [], meta } = query.data ?? {};
  const index = logs.findIndex((record) => record.id === id);
  const hasMore = count < MAX_CONTEXT && Math.max(index, logs.length - 1 - index) >= count;
  const more = hasMore && (
    <button type="button" onClick={() => setCount(count + CONTEXT_STEP)}>
      Show {CONTEXT_STEP} more on each side
    </button>
  );
  return (
    <FormDialog title="Context" class="log-context" secondary={more} close={close}>
      <div onClick={({ target }) => (target as Element).closest("a") && close()}>
        <QueryContent query={query}>
          {() => <LogList key={logs.length} label="Context" records={logs} currentId={id} />}
        </QueryContent>
        {meta?.truncated && <p class="notice">The search took too long, so more distant records are missing.</p>}
      </div>
    </FormDialog>
  );
}
