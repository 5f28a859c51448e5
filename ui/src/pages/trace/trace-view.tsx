import { useEffect, useMemo, useRef, useState } from "preact/hooks";

import { sharedTenant } from "../../api/me";
import { linkHere, parameter, setParameters } from "../../state/location";
import { useSelectedSpan } from "./selected-span";
import { copyText } from "../../components/clipboard";
import { TraceComparison } from "./trace-comparison";
import { criticalPath } from "./critical-path";
import { Findings } from "./findings";
import { FlameGraph } from "./flame-graph";
import { useCollapseState } from "./collapse-state";
import { TraceHeader, VIEWS } from "./trace-header";
import { type TraceAction, actionOf } from "./trace-shortcuts";
import { Minimap } from "./minimap";
import { navigateRows } from "./row-navigation";
import { SpanPanel } from "./span-panel";
import { findNextError } from "./visible-spans";
import { StatisticsTable } from "./statistics-table";
import type { Trace } from "./trace";
import { Waterfall } from "./waterfall";
import { type TimeWindow, adjustTimeWindow, formatTimeWindow, parseTimeWindow } from "./time-window";

interface Props {
  id: string;
  trace: Trace;
  reload: () => void;
}

/** The page of a trace with its views, the selected span and keyboard shortcuts. */
export function TraceView({ id, trace, reload }: Props) {
  const [selectedId, selectId] = useSelectedSpan();
  const collapseState = useCollapseState(trace);
  const [message, setMessage] = useState("");
  const containerRef = useRef<HTMLDivElement>(null);
  const view = parameter("view") in VIEWS ? parameter("view") : "";
  const showsCriticalPath = parameter("critical") !== "";
  const timeWindow = parseTimeWindow(parameter("zoom"), trace.duration);
  const segments = useMemo(() => (showsCriticalPath ? criticalPath(trace) : []), [trace, showsCriticalPath]);
  const selectedIndex = useMemo(() => trace.spans.findIndex((span) => span.id === selectedId), [trace, selectedId]);
  const selectedSpan = trace.spans[selectedIndex];

  useEffect(() => collapseState.reveal(selectedIndex), [selectedSpan?.id]);

  const selectSpan = (index: number) => selectId(trace.spans[index]?.id ?? "");
  const setTimeWindow = (next: TimeWindow) =>
    setParameters({ zoom: formatTimeWindow(next, trace.duration) }, { replace: true });
  const openSpan = (index: number) => {
    setParameters({ view: "" });
    selectSpan(index);
  };
  const openNextError = () =>
    trace.errors ? openSpan(findNextError(trace, selectedIndex)) : setMessage("This trace has no errors");
  const closePanel = () => {
    selectId("");
    containerRef.current?.querySelector<HTMLElement>("[role=treegrid]")?.focus();
  };
  const copyLink = async () => {
    setParameters({ span: selectedId }, { replace: true });
    setMessage(
      (await copyText(window.location.origin + linkHere({ tenant: sharedTenant.value })))
        ? "Link copied"
        : "The browser does not allow copying. Copy the URL from the address bar.",
    );
  };

  useEffect(() => {
    const timer = setTimeout(() => setMessage(""), 3000);
    return () => clearTimeout(timer);
  }, [message]);

  const actions: Partial<Record<TraceAction, () => void>> = {
    "next error": openNextError,
    "critical path": () => setParameters({ critical: showsCriticalPath ? "" : "1" }, { replace: true }),
    "copy link": () => void copyLink(),
    "zoom in": () => setTimeWindow(adjustTimeWindow(timeWindow, trace.duration, { factor: 0.5 })),
    "zoom out": () => setTimeWindow(adjustTimeWindow(timeWindow, trace.duration, { factor: 2 })),
    earlier: () => setTimeWindow(adjustTimeWindow(timeWindow, trace.duration, { shift: -0.25 })),
    later: () => setTimeWindow(adjustTimeWindow(timeWindow, trace.duration, { shift: 0.25 })),
    "close panel": closePanel,
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const action = actionOf(event);
    if (!action) return;
    event.preventDefault();
    const run = actions[action];
    if (run) return run();
    const result = navigateRows(action, trace, collapseState, selectedIndex);
    if (result.toggle !== undefined) collapseState.toggle(result.toggle);
    if (result.selected !== selectedIndex) selectSpan(result.selected);
  };

  return (
    <div ref={containerRef} class="trace" tabIndex={-1} onKeyDown={onKeyDown}>
      <TraceHeader
        id={id}
        trace={trace}
        view={view}
        showsCriticalPath={showsCriticalPath}
        openSpan={openSpan}
        openNextError={openNextError}
        copyLink={() => void copyLink()}
        showLevels={collapseState.showLevels}
        reload={reload}
      />
      <Findings id={id} spanCount={trace.spans.length} />
      {view === "statistics" && <StatisticsTable trace={trace} />}
      {view === "flame" && <FlameGraph key={trace.spans.length} trace={trace} />}
      {view === "compare" && <TraceComparison id={id} />}
      {view === "" && (
        <div class={selectedSpan ? "trace-layout open" : "trace-layout"}>
          <div class="spans">
            <Minimap trace={trace} timeWindow={timeWindow} setTimeWindow={setTimeWindow} />
            <Waterfall
              trace={trace}
              collapseState={collapseState}
              timeWindow={timeWindow}
              selectedIndex={selectedIndex}
              criticalPath={segments}
              selectSpan={selectSpan}
            />
            <p class="quiet keys">
              <kbd>j</kbd> <kbd>k</kbd> move · <kbd>←</kbd> <kbd>→</kbd> collapse · <kbd>e</kbd> next error ·{" "}
              <kbd>c</kbd> critical path · <kbd>w</kbd> <kbd>a</kbd> <kbd>s</kbd> <kbd>d</kbd> time · <kbd>y</kbd> copy
              link
            </p>
          </div>
          {selectedSpan && <SpanPanel id={id} trace={trace} span={selectedSpan} close={closePanel} />}
        </div>
      )}
      <p role="status" class="toast">
        {message}
      </p>
    </div>
  );
}
