import type { CallGroup } from "../../api/schemas";
import { displayName, formatDuration, shortenStatement } from "../../format";
import { Icon } from "../../components/icon";
import { Name } from "../../components/name";
import type { Calls } from "./analysis-query";
import { isNotable } from "./clock-skew";
import type { Segment } from "./critical-path";
import { LogMark } from "./log-views";
import { type TraceEntry, entriesOfSpans } from "./trace-logs";
import type { SpanGroup } from "./span-groups";
import { ServiceName, colourInTrace } from "./service-name";
import { type Span, type Trace, endsLate, isOrphan, startsEarly } from "./trace";
import { type TimeWindow, positionInWindow } from "./time-window";

export const ROW_HEIGHT = 26;
/** From here on, the indentation grows too slowly to show the level. */
const DEEP_LEVEL = 12;

interface Props {
  trace: Trace;
  index: number;
  /** The position among the visible rows. */
  rowIndex: number;
  timeWindow: TimeWindow;
  isSelected: boolean;
  isCollapsed: boolean;
  /** The similar spans that this row represents, if there are several. */
  group: SpanGroup | undefined;
  criticalPath: readonly Segment[];
  calls: Calls;
  /** Those of the whole trace. */
  logs: readonly TraceEntry[];
  select: () => void;
  toggle: () => void;
}

export function WaterfallRow({
  trace,
  index,
  rowIndex,
  timeWindow,
  isSelected,
  isCollapsed,
  group,
  criticalPath,
  calls,
  logs,
  select,
  toggle,
}: Props) {
  const span = trace.spans[index];
  if (!span) return null;
  const hiddenCount = group?.count ?? span.subtreeEnd - index - 1;
  const { start, end } = group ?? span;
  const isClosed = isCollapsed || group !== undefined;
  const call = calls.get(span.id);
  const hasServiceOfParent = trace.spans[span.parentIndex]?.service === span.service;
  return (
    <div
      role="row"
      id={`span-${index}`}
      class={`row ${isSelected ? "selected" : ""} ${span.isError ? "failed" : ""}`}
      style={{ top: `${rowIndex * ROW_HEIGHT}px` }}
      aria-rowindex={rowIndex + 2}
      aria-level={span.depth + 1}
      aria-selected={isSelected}
      aria-expanded={hiddenCount ? !isClosed : undefined}
      onClick={select}
    >
      <div role="gridcell" class={hasServiceOfParent ? "name same-service" : "name"} style={{ "--depth": span.depth }}>
        <span
          class="fold"
          aria-hidden="true"
          onClick={(event) => {
            event.stopPropagation();
            if (hiddenCount) toggle();
          }}
        >
          {hiddenCount > 0 && <Icon name={isClosed ? "chevron-right" : "chevron"} />}
        </span>
        {span.depth >= DEEP_LEVEL && (
          <span class="level" aria-hidden="true" title="Level">
            {span.depth + 1}
          </span>
        )}
        <ServiceName trace={trace} service={span.service} />
        <span class="operation">
          <Name value={span.name} />
        </span>
        {call && <CallTarget trace={trace} index={index} call={call} isGroup={group !== undefined} />}
        {isClosed && <span class="quiet">{group ? `${hiddenCount} more` : `+${hiddenCount}`}</span>}
        <SpanWarnings trace={trace} span={span} />
        <LogMark entries={entriesOfSpans(logs, index, isClosed ? (group ?? span).subtreeEnd : index + 1)} />
      </div>
      <div role="gridcell" class="timeline">
        <Bar
          start={start}
          end={end}
          colour={colourInTrace(trace.services, span.service)}
          isGroup={group !== undefined}
          timeWindow={timeWindow}
          criticalPath={criticalPath}
        />
      </div>
      <div role="gridcell" class="duration">
        {formatDuration(group?.total ?? span.end - span.start)}
      </div>
    </div>
  );
}

/** The peer of a call with its path or statement. The service that answered says more than its address. */
function CallTarget({ trace: { spans, services }, index, call, isGroup }: { trace: Trace; index: number; call: CallGroup; isGroup: boolean }) {
  const [span, child] = [spans[index]!, spans[index + 1]];
  const isAnswered = span.kind === "client" && child?.parentIndex === index && child.kind === "server";
  const peer = isAnswered ? services[child.service] : call.peer.split("@")[0];
  const subject = isGroup ? call.step : call.statement || call.path;
  const parts = [peer, span.name.includes(subject) ? "" : shortenStatement(subject)].filter(Boolean);
  if (!parts.length) return null;
  return (
    <span class="call-target quiet" title={displayName([call.peer, subject, call.status_code].filter(Boolean).join(" "))}>
      → <bdi>{displayName(parts.join(" "))}</bdi>
    </span>
  );
}

/** Symbols for errors and inconsistent data, each with a description. */
function SpanWarnings({ trace, span }: { trace: Trace; span: Span }) {
  const startsBefore = startsEarly(trace, span);
  const endsAfter = endsLate(trace, span);
  return (
    <>
      {span.isError && <Warning kind="bad" text="!" description="error" />}
      {isOrphan(span) && <Warning kind="suspicious" text="?" description="the parent span is missing" />}
      {span.clockError > 0 && (
        <Warning kind="suspicious" text="≠" description={`the clock is off by ${formatDuration(span.clockError)}`} />
      )}
      {isNotable(startsBefore, trace.duration) && (
        <Warning
          kind="suspicious"
          text="«"
          description={`starts ${formatDuration(startsBefore)} before its parent: a clock is off`}
        />
      )}
      {isNotable(endsAfter, trace.duration) && (
        <Warning kind="suspicious" text="»" description={`ends ${formatDuration(endsAfter)} after its parent`} />
      )}
    </>
  );
}

function Warning({ kind, text, description }: { kind: "bad" | "suspicious"; text: string; description: string }) {
  return (
    <span class={`sign ${kind}`} role="img" aria-label={description} title={description}>
      {text}
    </span>
  );
}

interface BarProps {
  start: number;
  end: number;
  colour: string;
  isGroup: boolean;
  timeWindow: TimeWindow;
  criticalPath: readonly Segment[];
}

function Bar({ start, end, colour, isGroup, timeWindow, criticalPath }: BarProps) {
  const position = positionInWindow(start, end, timeWindow);
  if (!position) return <span class="quiet">{end < timeWindow.start ? "← earlier" : "later →"}</span>;
  return (
    <>
      <i
        class={isGroup ? "bar group" : "bar"}
        style={{
          left: toPercent(position.left),
          width: toPercent(position.width),
          background: colour,
        }}
      />
      {criticalPath.map(({ start, end }) => {
        const position = positionInWindow(start, end, timeWindow);
        return (
          position && (
            <i
              key={start}
              class="critical"
              style={{ left: toPercent(position.left), width: toPercent(position.width) }}
            />
          )
        );
      })}
    </>
  );
}

function toPercent(share: number): string {
  return `${(share * 100).toFixed(3)}%`;
}
