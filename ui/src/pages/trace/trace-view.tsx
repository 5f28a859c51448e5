import { useEffect, useMemo, useRef, useState } from "preact/hooks";

import { sharedTenant } from "../../api/me";
import { linkHere, parameter, setParameters } from "../../state/location";
import { absoluteUrl } from "../../state/path-prefix";
import { useTraceAnalysis } from "./analysis-query";
import { useFile } from "./file-context";
import { useSelectedSpan } from "./selected-span";
import { copyText } from "../../components/clipboard";
import { SelectControl } from "../../components/select";
import { Tabs } from "../../components/tabs";
import { showToast } from "../../components/toast";
import { plural } from "../../format";
import { TraceComparison } from "./trace-comparison";
import { criticalPath } from "./critical-path";
import { Findings } from "./findings";
import { FlameGraph } from "./flame-graph";
import { useCollapseState } from "./collapse-state";
import { TraceHeader } from "./trace-header";
import { type TraceAction, actionOf } from "./trace-shortcuts";
import { LogsView, SpanLogs } from "./log-views";
import { entriesOfSpans, useTraceLogs } from "./trace-logs";
import { Minimap } from "./minimap";
import { PanelSplitter, panelWidth } from "./panel-splitter";
import { navigateRows } from "./row-navigation";
import { SpanPanel } from "./span-panel";
import { findFirstFailure, findNextError } from "./visible-spans";
import { StatisticsTable } from "./statistics-table";
import type { Trace } from "./trace";
import { Waterfall } from "./waterfall";
import { type TimeWindow, adjustTimeWindow, formatTimeWindow, parseTimeWindow } from "./time-window";

const VIEWS = { "": "Waterfall", logs: "Logs", flame: "Flame graph", statistics: "Statistics", compare: "Compare" } as const;
const STORE_VIEWS = ["logs", "compare"];
const LEVELS = [0, 1, 2, 3, 4, 5, 6].map((depth) => [`${depth}`, depth ? plural(depth, "level") : "All levels"] as const);
const MIN_SPANS_FOR_MINIMAP = 30;

interface Props {
  id: string;
  trace: Trace;
  reload?: () => void;
}

/** The page of a trace with its views, the selected span and keyboard shortcuts. */
export function TraceView({ id, trace, reload }: Props) {
  const [selectedId, selectId] = useSelectedSpan(() => trace.spans[findFirstFailure(trace)]?.id ?? "");
  const logs = useTraceLogs(id, trace);
  const { findings, calls } = useTraceAnalysis(id, trace.spans.length);
  const collapseState = useCollapseState(trace, calls);
  const [levels, setLevels] = useState("0");
  const containerRef = useRef<HTMLDivElement>(null);
  const isStored = !useFile();
  const views = Object.entries(VIEWS).filter(([name]) => isStored || !STORE_VIEWS.includes(name));
  const view = views.some(([name]) => name === parameter("view")) ? parameter("view") : "";
  const showsCriticalPath = parameter("critical") !== "";
  const timeWindow = parseTimeWindow(parameter("zoom"), trace.duration);
  const segments = useMemo(() => (showsCriticalPath ? criticalPath(trace) : []), [trace, showsCriticalPath]);
  const selectedIndex = useMemo(() => trace.spans.findIndex((span) => span.id === selectedId), [trace, selectedId]);
  const selectedSpan = trace.spans[selectedIndex];

  useEffect(() => collapseState.reveal(selectedIndex), [selectedSpan?.id, calls]);

  const selectSpan = (index: number) => selectId(trace.spans[index]?.id ?? "");
  const setTimeWindow = (next: TimeWindow) =>
    setParameters({ zoom: formatTimeWindow(next, trace.duration) }, { replace: true });
  const openSpan = (index: number) => {
    setParameters({ view: "" });
    selectSpan(index);
  };
  const openNextError = () =>
    trace.errors ? openSpan(findNextError(trace, selectedIndex)) : showToast("This trace has no errors");
  const showLevels = (depth: string) => {
    setLevels(depth);
    collapseState.showLevels(Number(depth));
  };
  const toggleCriticalPath = () => setParameters({ critical: showsCriticalPath ? "" : "1" }, { replace: true });
  const closePanel = () => {
    selectId("");
    containerRef.current?.querySelector<HTMLElement>("[role=treegrid]")?.focus();
  };
  const copyLink = async () => {
    if (!isStored) return showToast("A trace from a file has no link. Share the file.");
    setParameters({ span: selectedId }, { replace: true });
    const isCopied = await copyText(absoluteUrl(linkHere({ tenant: sharedTenant.value })));
    if (isCopied) showToast("Link copied");
    else showToast("The browser does not allow copying. Copy the URL from the address bar.", { isError: true });
  };

  const actions: Partial<Record<TraceAction, () => void>> = {
    "next error": openNextError,
    "critical path": toggleCriticalPath,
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
  const tabs = views.map(([name, title]) => ({
    title,
    href: linkHere({ view: name, below: "" }),
    isCurrent: name === view,
    count: name === "logs" && !logs.data?.searched_until ? logs.entries.length : undefined,
  }));
  const showsMinimap = trace.spans.length >= MIN_SPANS_FOR_MINIMAP || parameter("zoom") !== "";

  return (
    <div ref={containerRef} class="trace" tabIndex={-1} onKeyDown={onKeyDown}>
      <TraceHeader
        id={id}
        trace={trace}
        openSpan={openSpan}
        openNextError={openNextError}
        copyLink={() => void copyLink()}
        reload={reload}
      />
      {findings && <Findings analysis={findings} calls={calls} />}
      <div class="trace-views">
        <Tabs tabs={tabs} />
        {view === "" && (
          <div class="tools">
            <button
              type="button"
              aria-pressed={showsCriticalPath}
              title="Highlight the spans that determined the duration (c)"
              onClick={toggleCriticalPath}
            >
              Critical path
            </button>
            <SelectControl label="Levels" value={levels} set={showLevels} options={LEVELS} />
          </div>
        )}
      </div>
      {view === "logs" && <LogsView id={id} trace={trace} logs={logs} />}
      {view === "statistics" && <StatisticsTable trace={trace} />}
      {view === "flame" && <FlameGraph key={trace.spans.length} trace={trace} />}
      {view === "compare" && <TraceComparison id={id} />}
      {view === "" && (
        <div class={selectedSpan ? "trace-layout open" : "trace-layout"} style={{ "--panel-width": `${panelWidth.value}px` }}>
          <div class="card spans">
            {showsMinimap && <Minimap trace={trace} timeWindow={timeWindow} setTimeWindow={setTimeWindow} />}
            <Waterfall
              trace={trace}
              collapseState={collapseState}
              timeWindow={timeWindow}
              selectedIndex={selectedIndex}
              criticalPath={segments}
              calls={calls}
              logs={logs.entries}
              selectSpan={selectSpan}
            />
            <p class="quiet keys">
              <kbd>j</kbd> <kbd>k</kbd> move · <kbd>←</kbd> <kbd>→</kbd> collapse · <kbd>e</kbd> next error ·{" "}
              <kbd>c</kbd> critical path · <kbd>w</kbd> <kbd>a</kbd> <kbd>s</kbd> <kbd>d</kbd> time
              {isStored && [" · ", <kbd>y</kbd>, " copy link"]}
            </p>
          </div>
          {selectedSpan && <PanelSplitter />}
          {selectedSpan && (
            <SpanPanel id={id} trace={trace} span={selectedSpan} records={entriesOfSpans(logs.entries, selectedIndex, selectedIndex + 1)} close={closePanel}>
              {isStored && <SpanLogs trace={trace} index={selectedIndex} logs={logs} />}
            </SpanPanel>
          )}
        </div>
      )}
    </div>
  );
}
