import { useEffect, useMemo } from "preact/hooks";

import { useVirtualRows } from "../../components/virtual-rows";
import type { Calls } from "./analysis-query";
import { type Segment, groupBySpan, mergeSegments } from "./critical-path";
import type { CollapseState } from "./collapse-state";
import { ROW_HEIGHT, WaterfallRow } from "./waterfall-row";
import { rowOf } from "./visible-spans";
import type { Trace } from "./trace";
import type { TraceEntry } from "./trace-logs";
import { timeTicks } from "./time-ticks";
import type { TimeWindow } from "./time-window";

const HEAD_HEIGHT = 28;

interface Props {
  trace: Trace;
  collapseState: CollapseState;
  timeWindow: TimeWindow;
  /** The index of the selected span, or -1. */
  selectedIndex: number;
  criticalPath: readonly Segment[];
  calls: Calls;
  logs: readonly TraceEntry[];
  selectSpan: (index: number) => void;
}

/** All spans with bars for their times. TraceView handles the keyboard. */
export function Waterfall({ trace, collapseState, timeWindow, selectedIndex, criticalPath, calls, logs, selectSpan }: Props) {
  const { rows, collapsedSpans, collapsedGroups, toggle } = collapseState;
  const { containerRef, first, last, updateWindow, scrollToRow } = useVirtualRows(rows.length, ROW_HEIGHT, HEAD_HEIGHT);
  const segmentsBySpan = useMemo(() => {
    const visibleSegments = criticalPath.map((segment) => ({
      ...segment,
      span: rows[rowOf(rows, segment.span)] ?? segment.span,
    }));
    return groupBySpan(mergeSegments(visibleSegments, (timeWindow.end - timeWindow.start) / 1000));
  }, [criticalPath, rows, timeWindow.start, timeWindow.end]);
  const selectedRow = selectedIndex < 0 ? -1 : rowOf(rows, selectedIndex);
  const isHidden = rows[selectedRow] !== selectedIndex;
  useEffect(() => {
    if (selectedRow >= 0) scrollToRow(selectedRow);
  }, [trace.spans[selectedIndex]?.id, isHidden]);
  useEffect(() => {
    const container = containerRef.current;
    container?.focus({ preventScroll: true });
    // On small screens, the header would hide the span at which the trace opens.
    const isLow = container && container.getBoundingClientRect().top > window.innerHeight / 2;
    if (isLow && selectedIndex >= 0) container.scrollIntoView({ block: "nearest" });
  }, []);
  const { ticks, spacing } = timeTicks(timeWindow);
  return (
    <div
      ref={containerRef}
      class="waterfall"
      style={{ "--tick-spacing": spacing, "--first-tick": ticks[0]?.left ?? 0 }}
      role="treegrid"
      aria-label="Spans"
      aria-rowcount={rows.length + 1}
      aria-activedescendant={selectedRow >= 0 ? `span-${rows[selectedRow]}` : undefined}
      tabIndex={0}
      onScroll={updateWindow}
    >
      <div role="row" class="head" aria-rowindex={1}>
        <div role="columnheader" class="name">
          Span
        </div>
        <div role="columnheader" class="timeline" aria-label="Time">
          {ticks.map(({ left, label }) => (
            <span key={label} style={{ left: `${left * 100}%` }}>
              {label}
            </span>
          ))}
        </div>
        <div role="columnheader" class="duration">
          Duration
        </div>
      </div>
      <div role="rowgroup" class="rows" style={{ height: `${rows.length * ROW_HEIGHT}px` }}>
        {rows.slice(first, last).map((index, offset) => (
          <WaterfallRow
            key={index}
            trace={trace}
            index={index}
            rowIndex={first + offset}
            timeWindow={timeWindow}
            isSelected={index === selectedIndex}
            isCollapsed={collapsedSpans.has(index)}
            criticalPath={segmentsBySpan.get(index) ?? []}
            calls={calls}
            logs={logs}
            select={() => selectSpan(index)}
            group={collapsedGroups.get(index)}
            toggle={() => toggle(index)}
          />
        ))}
      </div>
    </div>
  );
}
