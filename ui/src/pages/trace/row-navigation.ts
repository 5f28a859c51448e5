/** Keyboard navigation in the waterfall. */
import type { SpanGroup } from "./span-groups";
import type { TraceAction } from "./trace-shortcuts";
import { rowOf } from "./visible-spans";
import type { Trace } from "./trace";

const PAGE = 20;

/** The span that is selected next, and which one to expand or collapse, if any. */
export interface NavigationResult {
  selected: number;
  toggle?: number;
}

interface RowState {
  rows: readonly number[];
  collapsedSpans: ReadonlySet<number>;
  collapsedGroups: ReadonlyMap<number, SpanGroup>;
}

/** Return the result of an action. `selected` is -1 if no span is selected. */
export function navigateRows(
  action: TraceAction,
  trace: Trace,
  { rows, collapsedSpans, collapsedGroups }: RowState,
  selected: number,
): NavigationResult {
  const row = selected < 0 ? -1 : rowOf(rows, selected);
  const selectRow = (target: number) => ({ selected: rows[Math.max(0, Math.min(rows.length - 1, target))] ?? -1 });
  const span = trace.spans[selected];
  const hasChildren = span !== undefined && span.subtreeEnd > selected + 1;
  const isCollapsed = collapsedSpans.has(selected) || collapsedGroups.has(selected);
  switch (action) {
    case "next":
      return selectRow(row + 1);
    case "previous":
      return selectRow(row - 1);
    case "first":
      return selectRow(0);
    case "last":
      return selectRow(rows.length - 1);
    case "page down":
      return selectRow(row + PAGE);
    case "page up":
      return selectRow(row - PAGE);
    case "expand":
      if (isCollapsed) return { selected, toggle: selected };
      return hasChildren ? selectRow(row + 1) : { selected };
    case "collapse":
      if (hasChildren && !isCollapsed) return { selected, toggle: selected };
      return { selected: span && span.parentIndex >= 0 ? span.parentIndex : selected };
    default:
      return { selected };
  }
}
