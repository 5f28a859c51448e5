import type { RefObject } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";

import { ChartMenu } from "../../components/chart-menu";
import { ExplainLink, explainSubject } from "../../components/explain-link";
import { Icon, type IconName } from "../../components/icon";
import { downloadCsv } from "./csv";
import { ImportNotes } from "./import-notes";
import { MoveHandle, ResizeHandle } from "./panel-handles";
import { kindOf, panelTitle } from "./panels/kinds";
import { PanelContent, usePanelData } from "./panels/panel-data";
import { describePanelRange } from "./panels/timing";
import type { Panel, PanelSize } from "./types";
import { type Values, expandText } from "./variables";

/** Panels load shortly before they scroll into view. */
const LOAD_MARGIN = "200px";

export interface PanelActions {
  edit: () => void;
  duplicate: () => void;
  remove: () => void;
  dismissNotes: () => void;
  resize: (size: PanelSize) => void;
  aim: (index: number | undefined) => void;
  move: (index: number) => void;
}

interface Props {
  panel: Panel;
  index: number;
  values: Values;
  refreshSeconds: number;
  /** Whether another panel is dragged over this one. */
  isTarget: boolean;
  /** Undefined if the dashboard is read-only. */
  actions: PanelActions | undefined;
}

/** A panel in the grid, with its title and menu. */
export function PanelCard({ panel, index, values, refreshSeconds, isTarget, actions }: Props) {
  const ref = useRef<HTMLElement>(null);
  const isHeading = panel.type === "text" && !panel.text && panel.height === 1;
  const isVisible = useIsVisible(ref) && !isHeading;
  const query = usePanelData(panel, values, refreshSeconds, isVisible);
  const [draggedSize, setDraggedSize] = useState<PanelSize>();
  const { width, height } = draggedSize ?? panel;
  const title = panelTitle(panel, values);
  const description = expandText(panel.description, values);
  const ownRange = "queries" in panel && describePanelRange(panel, values);
  const { toRows, link, expand } = kindOf(panel);
  const expanded = expand?.({ ...panel, id: "", title }, values);
  const explain = explainSubject(expanded);
  const isChart = panel.type === "promql" || ("display" in panel && ["chart", "counts"].includes(panel.display));
  const [isTable, setTable] = useState(false);
  const loaded = query.data?.panel.type === panel.type ? query.data : undefined;
  const exportCsv = () => downloadCsv(title, toRows!(loaded!.data));
  const classes = ["dashboard-panel", isHeading ? "heading" : "card", width <= 3 && "small", isTarget && "target"];
  return (
    <section
      ref={ref}
      class={classes.filter(Boolean).join(" ")}
      style={{ "--columns": width, "--rows": height }}
      aria-label={title}
      data-panel-index={index}
    >
      <header>
        {actions && <MoveHandle {...{ title, index }} aim={actions.aim} move={actions.move} />}
        <h2 title={description || title}>{title}</h2>
        <ImportNotes subject={title} notes={panel.notes} dismiss={actions?.dismissNotes} />
        {(actions || toRows || link || description) && (
          <ChartMenu title={title} panel={expanded}>
            {explain && (
              <ExplainLink {...explain}>
                <Icon name="explain" /> Explain
              </ExplainLink>
            )}
            {link && (
              <a href={link(panel, values)}>
                <Icon name="external" /> Show details
              </a>
            )}
            {isChart && entry(isTable ? "metrics" : "table", `Show as ${isTable ? "chart" : "table"}`, () => setTable(!isTable))}
            {toRows && loaded && entry("download", "Export as CSV", exportCsv)}
            {actions && toRows && <hr />}
            {actions && entry("edit", "Edit", actions.edit)}
            {actions && entry("copy", "Duplicate", actions.duplicate)}
            {actions && entry("trash", "Remove", actions.remove)}
            {description && <p class="quiet panel-description">{description}</p>}
          </ChartMenu>
        )}
      </header>
      {ownRange && <small class="quiet panel-range">{ownRange}</small>}
      {!isHeading && (isVisible || loaded) && <PanelContent {...{ panel, values, query, isTable }} />}
      {actions && <ResizeHandle title={title} size={panel} preview={setDraggedSize} resize={actions.resize} />}
    </section>
  );
}

function entry(icon: IconName, text: string, onClick: () => void) {
  return (
    <button type="button" onClick={onClick}>
      <Icon name={icon} /> {text}
    </button>
  );
}

function useIsVisible(ref: RefObject<Element | null>): boolean {
  const [isVisible, setVisible] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((entries) => setVisible(entries.at(-1)!.isIntersecting), {
      rootMargin: LOAD_MARGIN,
    });
    observer.observe(ref.current!);
    return () => observer.disconnect();
  }, []);
  return isVisible;
}
