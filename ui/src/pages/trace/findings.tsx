import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import type { ClockSkew, FailurePath, SpanName, TraceFindings } from "../../api/schemas";
import { formatDuration, plural, shortenStatement } from "../../format";
import { Badge } from "../../components/badge";
import { Name } from "../../components/name";
import { setParameters } from "../../state/location";
import type { Calls } from "./analysis-query";
import { isNotable } from "./clock-skew";

const MAX_FINDINGS = 5;

/** Noteworthy facts about a trace. Each one links to its span. */
export function Findings({ analysis, calls }: { analysis: TraceFindings; calls: Calls }) {
  const [showsAll, setShowsAll] = useState(false);
  const [origin, ...otherFailures] = analysis.failures.toSorted(byImportance).map((failure) => describeFailure(failure, calls));
  const patterns = describePatterns(analysis);
  const findings = [...(origin ? [origin] : []), ...(showsAll ? otherFailures : []), ...patterns];
  if (findings.length === 0) return null;
  const shownFindings = showsAll ? findings : findings.slice(0, MAX_FINDINGS);
  return (
    <ul class="findings" aria-label="Findings">
      {shownFindings.map((finding, index) => (
        <li key={index}>
          <button type="button" class="plain" onClick={() => setParameters({ span: finding.span, view: "" })}>
            <Badge tone={finding.kind === "Failed" ? "bad" : "unknown"}>{finding.kind}</Badge> <span>{finding.text}</span>
          </button>
          {finding === origin && otherFailures.length > 0 && (
            <button type="button" class="plain quiet" aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
              and {plural(otherFailures.length, "other failure")}
            </button>
          )}
        </li>
      ))}
      {findings.length > shownFindings.length && <li class="quiet">and {findings.length - shownFindings.length} more</li>}
    </ul>
  );
}

/** A failure that reached the user comes first, and then one that says why. */
function byImportance(first: FailurePath, second: FailurePath): number {
  const rank = ({ reached_root, message }: FailurePath) => 2 * Number(reached_root) + Number(message !== "");
  return rank(second) - rank(first);
}

function describeFailure({ origin, message, reached_root }: FailurePath, calls: Calls): Finding {
  const { peer = "", path = "", status_code = "" } = calls.get(origin.span_id) ?? {};
  const reason = message || status_code;
  const text = (
    <>
      Began in <OperationName span={origin} />
      {peer && [" → ", <Name value={peer + path} />]}
      {reason && ": "}
      <bdi>{reason}</bdi>
      {!reached_root && ", handled by the caller"}
    </>
  );
  return { span: origin.span_id, kind: "Failed", text };
}

interface Finding {
  span: string;
  kind: string;
  text: ComponentChildren;
}

function describePatterns({ duration_ns, repeated, retries, queued, clock_skew }: TraceFindings): Finding[] {
  return [
    ...repeated.map((repetition) => ({
      span: repetition.parent.span_id,
      kind: repetition.in_turn ? "Sequential calls" : "Parallel calls",
      text: (
        <>
          {repetition.calls} × <OperationName span={{ ...repetition, operation: shortenStatement(repetition.step) }} /> from <Name value={repetition.parent.service} />,{" "}
          {formatDuration(repetition.duration_ns)} in total
        </>
      ),
    })),
    ...retries.map((retry) => ({
      span: retry.spans[0] ?? "",
      kind: "Retried",
      text: (
        <>
          <OperationName span={retry} />, {retry.spans.length} attempts,{" "}
          {retry.succeeded ? "the last one succeeded" : "all failed"}
        </>
      ),
    })),
    ...queued.map(({ consumer, waited_ns }) => ({
      span: consumer.span_id,
      kind: "Queued",
      text: (
        <>
          {formatDuration(waited_ns)} in a queue for <OperationName span={consumer} />
        </>
      ),
    })),
    ...describeClocks(clock_skew.filter(({ offset_ns }) => isNotable(offset_ns, duration_ns))),
  ];
}

/** Return one finding for all corrected clocks, which names the largest difference. */
function describeClocks(skews: readonly ClockSkew[]): Finding[] {
  const [largest] = skews.toSorted((a, b) => Math.abs(b.offset_ns) - Math.abs(a.offset_ns));
  if (!largest) return [];
  const otherCount = new Set(skews.map(({ callee }) => callee)).size - 1;
  const text = (
    <>
      <Name value={largest.callee} /> is off by {formatDuration(Math.abs(largest.offset_ns))} from <Name value={largest.caller} />
      {otherCount > 0 && `, and ${plural(otherCount, "other service")} by up to as much`}. The times are corrected.
    </>
  );
  return [{ span: "", kind: "Clock skew", text }];
}

function OperationName({ span: { service, operation } }: { span: Omit<SpanName, "span_id"> }) {
  return (
    <>
      <Name value={service} /> <Name value={operation} />
    </>
  );
}
