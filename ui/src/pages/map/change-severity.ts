/** Whether the changes of an edge are regressions or improvements, and how severe they are. */
import type { Change, ChangedEdge } from "./types";

export type Verdict = "worse" | "better" | "traffic";

export function verdictOf({ measure, before, after }: Change): Verdict {
  if (measure === "rate") return "traffic";
  return after > before ? "worse" : "better";
}

/**
 * Return a number that sorts more errors (2 to 3) before higher latency (1 to 2), improvements (0 to 1) and traffic (0).
 */
function severityOf(change: Change): number {
  const { measure, before, after } = change;
  const verdict = verdictOf(change);
  if (verdict === "traffic") return 0;
  const isError = measure === "error_ratio";
  const size = Math.abs(after - before) / (isError ? 1 : Math.max(before, after));
  return verdict === "better" ? size : size + (isError ? 2 : 1);
}

export const sortChanges = (changes: readonly Change[]) => changes.toSorted((a, b) => severityOf(b) - severityOf(a));

export const edgeSeverity = ({ changes }: ChangedEdge) => Math.max(...changes.map(severityOf));
