import type { ComponentChildren } from "preact";

import { formatDuration, formatTime } from "../../format";
import { Name } from "../../components/name";
import { Placeholder } from "../../components/placeholder";
import { ErrorNotice, Loading } from "../../components/query-content";
import { SidePanel } from "../../components/side-panel";
import { isNotable } from "./clock-skew";
import { Conversation } from "./conversation";
import { impliedReason } from "./failure-reason";
import { useFile } from "./file-context";
import { LinkingSpans } from "./linking-spans";
import type { ModelEvent } from "./model-call";
import { useSpanDetails } from "./span-details";
import "./span-panel.css";
import { RelatedMetrics } from "./related-metrics";
import { SpanContent } from "./span-content";
import { ServiceName } from "./service-name";
import { type Span, type Trace, endsLate, isOrphan, startsEarly } from "./trace";
import { TypicalLatency } from "./typical-latency";

interface Props {
  /** The trace id. */
  id: string;
  trace: Trace;
  span: Span;
  /** Its log records, which can contain the messages of a language model. */
  records: readonly ModelEvent[];
  close: () => void;
  /** Its logs. */
  children: ComponentChildren;
}

/** All details of the selected span. */
export function SpanPanel({ id, trace, span, records, close, children }: Props) {
  const { details, error } = useSpanDetails(id, span.id);
  const isStored = !useFile();
  const message = details?.span.status?.message || (details && span.isError && impliedReason(details.span));
  return (
    <SidePanel label="Selected span" close={close}>
      <h2>
        <Name value={span.name} />
      </h2>
      <dl class="facts">
        <Fact name="Service">
          <ServiceName trace={trace} service={span.service} />
        </Fact>
        <Fact name="Kind">{span.kind}</Fact>
        <Fact name="Duration">{formatDuration(span.end - span.start)}</Fact>
        {isStored && (
          <Fact name="Rank">
            <TypicalLatency trace={trace} span={span} details={details} />
          </Fact>
        )}
        <Fact name="Start">
          {formatTime(String(trace.start + BigInt(span.start)))}
          {span.start > 0 && `, ${formatDuration(span.start)} into the trace`}
          {isNotable(span.clockSkew, span.end - span.start) &&
            `, sent as ${formatDuration(Math.abs(span.clockSkew))} ${span.clockSkew > 0 ? "later" : "earlier"}`}
        </Fact>
        <Fact name="Status">
          <span class={span.isError ? "bad" : ""}>{span.isError ? "error" : "no error"}</span>
          {message && (
            <>
              : <bdi>{message}</bdi>
            </>
          )}
        </Fact>
        <Fact name="Span id">
          <code>{span.id}</code>
        </Fact>
      </dl>
      <TimingNotices trace={trace} span={span} />
      {details && <Conversation span={details.span} records={records} />}
      {children}
      {error && <ErrorNotice error={error} />}
      {!details && !error && <Loading placeholder={<Placeholder height={120} />}>Loading attributes…</Loading>}
      {details && <SpanContent details={details} start={trace.start + BigInt(span.clockSkew)} />}
      {isStored && details && <LinkingSpans key={`links ${span.id}`} traceId={id} span={span} />}
      {isStored && <RelatedMetrics key={span.id} trace={trace} span={span} />}
    </SidePanel>
  );
}

function Fact({ name, children }: { name: string; children: ComponentChildren }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/** Explains missing parents and inconsistent times. */
function TimingNotices({ trace, span }: { trace: Trace; span: Span }) {
  const startsBefore = startsEarly(trace, span);
  const endsAfter = endsLate(trace, span);
  return (
    <>
      {isOrphan(span) && (
        <p class="notice caution">
          The parent span <code>{span.parentId}</code> is missing. It has not arrived yet, was dropped by sampling, or
          its service does not send spans.
        </p>
      )}
      {span.clockError > 0 && (
        <p class="notice caution">
          The clock of this span is off by {formatDuration(span.clockError)}. It is shown at the start of its parent or
          in the middle of the trace.
        </p>
      )}
      {isNotable(startsBefore, trace.duration) && (
        <p class="notice caution">
          This span starts {formatDuration(startsBefore)} before its parent, so their clocks differ by at least that.
        </p>
      )}
      {isNotable(endsAfter, trace.duration) && (
        <p class="notice caution">
          This span ends {formatDuration(endsAfter)} after its parent. The parent did not wait for it, or their clocks
          differ.
        </p>
      )}
    </>
  );
}
