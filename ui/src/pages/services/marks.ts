/** What stands out about a service or operation: the marks of the API, firing alerts, and queues that are behind. */
import type { Severity } from "../../api/alert-summary";
import type { ComparedRequests, Meta } from "../../api/types";
import { formatCount, formatDuration, formatTime } from "../../format";

/** The worst first. */
export const MARK_KINDS = ["alerting", "failing", "silent", "delayed", "slower", "new"] as const;

export interface Mark {
  kind: (typeof MARK_KINDS)[number];
  text: string;
  /** The explanation in the tooltip. */
  title: string;
  severity: Severity;
  href?: string;
}

export type Marked<Row> = Omit<Row, "marks"> & { marks: readonly Mark[] };

/** Add further marks to those of the API, and sort by the worst one. Otherwise rows keep the order of the API. */
export function markRows<Row extends ComparedRequests>(
  rows: readonly Row[],
  meta: Meta,
  furtherMarks: (row: Row) => readonly Mark[],
): Marked<Row>[] {
  const end = Math.min(Date.now() * 1e6, Number(meta.effective?.to ?? Infinity));
  return rows
    .map((row) => {
      const marks = [...(row.marks ?? []).map((kind) => describe(kind, row, end)), ...furtherMarks(row)];
      return { ...row, marks: marks.sort((first, second) => rank(first) - rank(second)) };
    })
    .sort((first, second) => rank(first.marks[0]) - rank(second.marks[0]));
}

export const hasMark = (row: { marks: readonly Mark[] }, kind: string) => row.marks.some((mark) => mark.kind === kind);

/** Format a time in nanoseconds as a whole number with a unit. */
export function formatRoughly(ns: number): string {
  const seconds = ns / 1e9;
  if (seconds < 59.5) return `${Math.round(seconds)} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

function rank(mark: Mark | undefined): number {
  if (!mark) return MARK_KINDS.length;
  if (mark.kind !== "alerting") return MARK_KINDS.indexOf(mark.kind);
  // Only urgent alerts come before failing services.
  return { critical: -1, error: 0, warning: 2.5, info: 4.5 }[mark.severity];
}

function describe(kind: NonNullable<ComparedRequests["marks"]>[number], row: ComparedRequests, end: number): Mark {
  switch (kind) {
    case "failing":
      return { kind, text: kind, title: "At least 5 % fail, or twice as many as before", severity: "error" };
    case "silent":
      return {
        kind,
        text: `silent for ${formatRoughly(end - Number(row.last_seen))}`,
        // Formatting a time is slow, and most rows are never drawn.
        get title() {
          return `Last span at ${formatTime(row.last_seen)}`;
        },
        severity: "error",
      };
    case "slower": {
      const { before_ns, after_ns, last_minutes } = row.slowdown!;
      const factor = after_ns / (before_ns || 1);
      const text = `${factor < 10 ? factor.toFixed(1) : formatCount(Math.round(factor))}× slower`;
      const title = `The p95 has risen from ${formatDuration(before_ns)} to ${formatDuration(after_ns)}`;
      return { kind, text: last_minutes ? `${text} in the last 5 min` : text, title, severity: "warning" };
    }
    case "new":
      return { kind, text: kind, title: "Its first span is in this time range", severity: "info" };
  }
}
