import type { ComponentChildren } from "preact";

import type { PanelDraft } from "../api/types";
import { link } from "../state/location";
import { isLive, liveRange } from "../state/range";

export interface ExplainSubject {
  service?: string | undefined;
  operation?: string | undefined;
  /** Of the latency; by default the mean. */
  percentile?: string;
}

interface Props extends ExplainSubject {
  children?: ComponentChildren;
}

/** Return what to explain for a chart of the latency or the errors of spans. */
export function explainSubject(panel: PanelDraft | undefined): ExplainSubject | undefined {
  if (panel?.type !== "latency" || panel.measure === "requests") return undefined;
  const { service, operation, measure = "latency", percentiles = [95] } = panel;
  const percentile = measure === "latency" && [95, 99].find((rank) => percentiles.includes(rank));
  return { service, operation, percentile: percentile ? String(percentile) : "" };
}

/** A link to the explanation of the selected time range. */
export function ExplainLink({ service = "", operation = "", percentile = "", children }: Props) {
  // The range is explicit, because that page has another default.
  const parameters = { range: liveRange.value, service, operation: service && operation, percentile };
  return (
    <a class="explain-link" href={link("/explain", parameters)} title="Explain what changed in this time range">
      {children ?? (isLive.value ? "Explain" : "Explain this range")}
    </a>
  );
}
