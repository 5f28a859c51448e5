import type { ComponentChildren } from "preact";
import { useContext, useState } from "preact/hooks";

import { alertSummary } from "../api/alert-summary";
import { dashboardButtonAttributes, describeRequirement } from "../api/me";
import { joinConditions, requestsOnly } from "../filter/conditions";
import type { PanelDraft } from "../api/types";
import { link } from "../state/location";
import { Icon } from "./icon";
import { Menu } from "./menu";
import { SaveDialogs } from "./save-dialogs";

const MEASURED_PANELS: readonly string[] = ["latency", "heatmap", "analyze", "logs", "metric", "promql", "gauge", "geomap", "table"];

interface Props {
  title: string;
  panel?: PanelDraft | undefined;
  /** The filter of the traces behind the chart. */
  traces?: string | undefined;
  /** More entries. */
  children?: ComponentChildren;
}

/** The actions that every chart has. */
export function ChartMenu({ title, panel, traces, children }: Props) {
  const { buttons, dialog } = useSaveActions(panel);
  const filter = traces ?? (panel && spanFilterOf(panel));
  return (
    <>
      <Menu label={`Menu of ${title}`}>
        {buttons}
        {filter !== undefined && (
          <a href={link("/traces", { q: filter })}>
            <Icon name="traces" /> View traces
          </a>
        )}
        {children}
      </Menu>
      {dialog}
    </>
  );
}

/** Return the buttons that save a chart as a rule or a panel, and the dialog that one of them has opened. */
export function useSaveActions(panel: PanelDraft | undefined) {
  const [opened, open] = useState<"alert" | "dashboard">();
  const dialogs = useContext(SaveDialogs);
  if (!panel) return {};
  const Dialog = opened && dialogs[opened];
  const buttons = (
    <>
      {MEASURED_PANELS.includes(panel.type) && alertSummary.value && (
        <button
          type="button"
          {...(!alertSummary.value.can_write && { disabled: true, title: describeRequirement("create alerts") })}
          onClick={() => open("alert")}
        >
          <Icon name="alerts" /> Create alert
        </button>
      )}
      <button type="button" {...dashboardButtonAttributes("add charts to dashboards")} onClick={() => open("dashboard")}>
        <Icon name="add-panel" /> Add to dashboard
      </button>
    </>
  );
  return { buttons, dialog: Dialog && <Dialog panel={panel} close={() => open(undefined)} /> };
}

/** Return the filter for the spans of a panel, or undefined if it shows something else. */
function spanFilterOf(panel: PanelDraft): string | undefined {
  if (panel.type !== "latency" && panel.type !== "heatmap") return undefined;
  const { service, operation, q, spans = "entry" } = panel;
  const showsErrors = panel.type === "latency" && (panel.measure === "errors" || panel.measure === "error_rate");
  const filter = joinConditions([
    service ? `service = ${JSON.stringify(service)}` : "",
    operation ? `operation = ${JSON.stringify(operation)}` : "",
    q ?? "",
    showsErrors ? "status = error" : "",
  ]);
  return spans === "entry" ? requestsOnly(filter) : filter;
}

/** Return the panel for a chart whose values PromQL computes. `queries`: PromQL by the legend of its series. */
export function promqlPanel(title: string, unit: string, queries: Readonly<Record<string, string>>): PanelDraft {
  return { type: "promql", title, unit, queries: Object.entries(queries).map(([legend, expr]) => ({ expr, legend, instant: false, min_step: "", step_factor: 1 })) };
}
