/** What stands out about a service or operation: the marks of the API, firing alerts, and queues that are behind. */
import type { Severity } from "../../api/alert-summary";
import type { ComparedRequests, Meta } from "../../api/types";
import { formatCount, formatDuration, formatFactor, formatPercent, formatTime, formatTimeOrDate, isHugeFactor } from "../../format";

/** The worst first. */
export const MARK_KINDS = ["alerting", "failing", "silent", "delayed", "slower", "some errors", "new", "usual errors"] as const;
/** After this time, silence is probably intended. */
const LONG_SILENCE_NS = 7200e9;

export interface Mark {
  /** The name of the state. */
  kind: (typeof MARK_KINDS)[number];
  /** The reason for it. */
  text: string;
  /** The explanation in the tooltip. */
  title: string;
  /** Null for a mark that is grey. */
  severity: Severity | null;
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

/**
 * Return the mark for an operation of a service that is failing now, if it has errors but is not failing itself. The service
 * is judged by five minutes of all its requests, and each operation by the time range.
 */
export function someErrorsMarks({ requests, errors, failure }: ComparedRequests): Mark[] {
  if (!errors || failure) return [];
  const text = `${formatCount(errors)} of ${formatCount(requests)} failed in this range`;
  const title = "The service is failing in the last 5 minutes. In the time range, this operation has too few errors to be failing.";
  return [{ kind: "some errors", text, title, severity: "info" }];
}

export const hasMark = (row: { marks: readonly Mark[] }, kind: string) => row.marks.some((mark) => mark.kind === kind);

export const hasProblem = ({ marks }: { marks: readonly Mark[] }) =>
  marks.some(({ severity }) => severity !== null && severity !== "info");

/** Whether its requests have become worse. An explanation can then say when and why. */
export const hasChanged = ({ marks }: { marks: readonly Mark[] }) =>
  marks.some(({ kind, severity }) => severity !== null && ["failing", "silent", "slower"].includes(kind));

export const isRetired = ({ marks }: { marks: readonly Mark[] }) => marks[0]?.severity === null;

export const hasStopped = (row: { marks: readonly Mark[] }) => hasMark(row, "silent") && !isRetired(row);

/** Format a time in nanoseconds as a whole number with a unit. */
export function formatRoughly(ns: number): string {
  const seconds = ns / 1e9;
  if (seconds < 59.5) return `${Math.round(seconds)} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

function rank(mark: Mark | undefined): number {
  if (!mark?.severity) return MARK_KINDS.length + (mark ? 1 : 0);
  if (mark.kind !== "alerting") return MARK_KINDS.indexOf(mark.kind);
  // Only urgent alerts come before failing services.
  return { critical: -1, error: 0, warning: 2.5, info: 4.5 }[mark.severity];
}

function describe(kind: NonNullable<ComparedRequests["marks"]>[number], row: ComparedRequests, end: number): Mark {
  switch (kind) {
    case "failing": {
      const { before_ratio, after_ratio, last_minutes, usual } = row.failure!;
      const title = before_ratio === null ? "At least 5% fail" : `Earlier, ${formatPercent(before_ratio)} failed`;
      if (usual) return { kind: "usual errors", text: `in ${formatPercent(after_ratio)} of requests`, title, severity: "info" };
      const text = `${formatPercent(after_ratio)} ${last_minutes ? "failed in the last 5 min" : "of requests failed"}`;
      return { kind, text, title, severity: "error" };
    }
    case "silent": {
      const silence = end - Number(row.last_seen);
      return {
        kind,
        text: `no spans for ${formatRoughly(silence)}`,
        // Formatting a time is slow, and most rows are never drawn.
        get title() {
          return `Last span at ${formatTime(row.last_seen)}`;
        },
        severity: silence < LONG_SILENCE_NS ? "error" : null,
      };
    }
    case "slower": {
      const { before_ns, after_ns, last_minutes } = row.slowdown!;
      const factor = after_ns / (before_ns || 1);
      const rise = isHugeFactor(factor) ? `rose to ${formatDuration(after_ns)}` : `is ${formatFactor(factor)} as high`;
      const text = `p95 ${rise}${last_minutes ? " in the last 5 min" : ""}`;
      const title = `The p95 has risen from ${formatDuration(before_ns)} to ${formatDuration(after_ns)}`;
      return { kind, text, title, severity: "warning" };
    }
    case "new":
      return {
        kind,
        get text() {
          return `since ${formatTimeOrDate(row.first_seen)}`;
        },
        title: "Its first span is in this time range",
        severity: "info",
      };
  }
}
