import { useMemo, useState } from "preact/hooks";

import type { Calls } from "./analysis-query";
import { type SpanGroup, findGroups } from "./span-groups";
import { findParentsAtDepth, visibleSpans } from "./visible-spans";
import type { Trace } from "./trace";

export interface CollapseState {
  /** The indexes of the spans that have a row. */
  rows: readonly number[];
  collapsedSpans: ReadonlySet<number>;
  /** Groups of similar spans that are shown as one row. */
  collapsedGroups: ReadonlyMap<number, SpanGroup>;
  /** Expand what is collapsed at an index, or else collapse the spans below it. */
  toggle: (index: number) => void;
  /** Expand everything that hides a span. */
  reveal: (index: number) => void;
  /** Show this many levels of spans, or all for 0, and collapse all groups. */
  showLevels: (depth: number) => void;
}

/** Keep which spans and groups of a trace are collapsed. */
export function useCollapseState(trace: Trace, calls: Calls): CollapseState {
  const groups = useMemo(() => findGroups(trace, calls), [trace, calls]);
  const [collapsedSpans, setCollapsedSpans] = useSpanSet(trace);
  const [expandedGroups, setExpandedGroups] = useSpanSet(trace);
  const collapsedGroups = useMemo(
    () => new Map([...groups].filter(([index]) => !expandedGroups.has(index))),
    [groups, expandedGroups],
  );
  const rows = useMemo(
    () => visibleSpans(trace, collapsedSpans, collapsedGroups),
    [trace, collapsedSpans, collapsedGroups],
  );
  return {
    rows,
    collapsedSpans,
    collapsedGroups,
    toggle: (index) => {
      if (collapsedGroups.has(index)) return setExpandedGroups([...expandedGroups, index]);
      const next = new Set(collapsedSpans);
      if (!next.delete(index)) next.add(index);
      setCollapsedSpans([...next]);
    },
    reveal: (index) => {
      const hides = (start: number, end = 0) => start < index && index < end;
      const hidingSpans = [...collapsedSpans].filter((span) => hides(span, trace.spans[span]?.subtreeEnd));
      const hidingGroups = [...collapsedGroups]
        .filter(([group, { subtreeEnd }]) => hides(group, subtreeEnd))
        .map(([group]) => group);
      if (hidingSpans.length) setCollapsedSpans([...collapsedSpans].filter((span) => !hidingSpans.includes(span)));
      if (hidingGroups.length) setExpandedGroups([...expandedGroups, ...hidingGroups]);
    },
    showLevels: (depth) => {
      setCollapsedSpans(depth ? findParentsAtDepth(trace, depth - 1) : []);
      setExpandedGroups([]);
    },
  };
}

/** Keep the indexes of some spans. They are stored as ids, because spans that arrive later change the indexes. */
function useSpanSet({ spans }: Trace): [ReadonlySet<number>, (indexes: readonly number[]) => void] {
  const [ids, setIds] = useState<ReadonlySet<string | undefined>>(new Set());
  const indexes = useMemo(
    () => new Set(ids.size ? spans.flatMap((span, index) => (ids.has(span.id) ? index : [])) : []),
    [spans, ids],
  );
  return [indexes, (next) => setIds(new Set(next.map((index) => spans[index]?.id)))];
}
