import { useQuery } from "../../api/query";
import type { Evidence } from "../../api/schemas";
import type { Traces } from "../../api/types";
import { SpanFrameLink } from "../../links/frame-link";
import { link } from "../../state/location";

type Period = { from: string; to: string };

export interface Periods {
  window: Period;
  baseline: Period;
}

/** Return the URL of a page for a period that was examined, even if the selected range has moved on. */
export function linkDuring({ from, to }: Period, path: string, parameters?: Record<string, string>): string {
  return link(path, { range: "", from, to, ...parameters });
}

/** The links to the logs, the metric, the traces and the code that show a change. */
export function EvidenceLinks({ evidence, window, baseline }: Periods & { evidence: Evidence }) {
  const { q, logs_q, metrics_q, location, missing, examples, baseline_examples } = evidence;
  const [example, baselineExample] = [examples[0], baseline_examples[0]];
  if (!q && !logs_q && !metrics_q && !example) return null;
  const [first, last] = Number(baseline.from) < Number(window.from) ? [baseline, window] : [window, baseline];
  const buttons = {
    // The records of a missing pattern are in the baseline.
    "Show logs": logs_q && linkDuring(missing?.length ? baseline : window, "/logs", { q: logs_q }),
    "Show chart": metrics_q && linkDuring({ from: first.from, to: last.to }, "/metric", { promql: metrics_q }),
    "Find traces": q && linkDuring(window, "/traces", { q }),
    "Compare with baseline":
      example &&
      baselineExample &&
      linkDuring(window, `/traces/${example}`, { view: "compare", with: baselineExample }),
  };
  return (
    <p class="tools">
      {Object.entries(buttons).map(
        ([title, href]) =>
          href && (
            <a key={title} class="button" href={href}>
              {title}
            </a>
          ),
      )}
      {location && q && <CodeLocation location={location} q={q} window={window} />}
      {example && <span class="quiet">Examples</span>}
      {examples.map((id) => (
        <a key={id} href={linkDuring(window, `/traces/${id}`)} aria-label={`Example trace ${id.slice(0, 8)}`}>
          <code>{id.slice(0, 8)}</code>
        </a>
      ))}
    </p>
  );
}

/** A line of code, at the revision that the latest affected span ran. */
function CodeLocation({ location, q, window: { from, to } }: { location: string; q: string; window: Period }) {
  const parameters = { from, to, q, limit: 1, matching_span: "true" };
  const trace = useQuery<Traces>("/api/v1/traces", parameters, { refetchOnUpdate: false }).data?.traces[0];
  if (!trace?.matching_span) return null;
  return <SpanFrameLink location={location} traceId={trace.trace_id} spanId={trace.matching_span} />;
}
