import { useState } from "preact/hooks";

import { dashboardButtonAttributes } from "../api/me";
import type { PanelDraft } from "../pages/dashboards/types";
import { Icon } from "./icon";
import { lazy } from "./lazy";

const AddDialog = lazy(async () => (await import("../pages/dashboards/add-dialog")).AddDialog, { isDialog: true });

/** A button that adds a chart to a dashboard. `name` tells the buttons of a page apart for screen readers. */
export function AddToDashboard({ panel, name }: { panel: PanelDraft; name: string }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button
        type="button"
        class="plain"
        aria-label={`Add to dashboard: ${name}`}
        title="Add to dashboard"
        {...dashboardButtonAttributes("add charts to dashboards")}
        onClick={() => setOpen(true)}
      >
        <Icon name="add-panel" />
      </button>
      {isOpen && <AddDialog panel={panel} close={() => setOpen(false)} />}
    </>
  );
}

interface PromqlProps {
  title: string;
  unit?: string;
  /** PromQL by the legend of its series. */
  queries: Readonly<Record<string, string>>;
}

/** The same for a chart whose values PromQL can compute. */
export function AddPromqlToDashboard({ title, unit = "", queries }: PromqlProps) {
  const list = Object.entries(queries).map(([legend, expr]) => ({ expr, legend }));
  return <AddToDashboard name={title} panel={{ type: "promql", title, unit, queries: list }} />;
}
