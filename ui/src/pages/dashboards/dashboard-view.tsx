import { useLayoutEffect, useState } from "preact/hooks";

import { EmptyState } from "../../components/empty-state";
import { lazy } from "../../components/lazy";
import { Loading } from "../../components/query-content";
import { showToast } from "../../components/toast";
import { askBeforeLeaving } from "../../state/location";
import { useTitle } from "../../state/title";
import { createAutosave, latestAutosave } from "./autosave";
import { DashboardActions, SaveError } from "./dashboard-actions";
import { TEMPLATES } from "./editor/templates";
import { ImportNotes } from "./import-notes";
import { type PanelActions, PanelCard } from "./panel-card";
import { panelTitle } from "./panels/kinds";
import type { Panel, StoredDashboard } from "./types";
import { VariableBar, selectedValues, useChoices } from "./variable-bar";

const PanelEditor = lazy(async () => (await import("./editor/panel-editor")).PanelEditor, { isDialog: true });

const LEAVE_QUESTION = "Your changes of this dashboard are not saved. Leave it and lose them?";

/** A dashboard with its variables and panels. */
export function DashboardView({ stored }: { stored: StoredDashboard }) {
  const [autosave] = useState(() => createAutosave(stored));
  const { name, description, variables, panels, notes, refresh_seconds } = autosave.dashboard.value;
  const [edited, setEdited] = useState<Panel>();
  const [target, setTarget] = useState<number>();
  const choices = useChoices(variables);
  const values = selectedValues(choices ?? []);
  const isEditable = stored.can_write && !stored.shipped;
  useTitle(name);
  const isUnsaved = autosave.isSaving.value || autosave.error.value !== "";
  useLayoutEffect(() => (isUnsaved ? askBeforeLeaving(LEAVE_QUESTION) : undefined), [isUnsaved]);

  const setPanels = (panels: Panel[]) => autosave.change({ panels });
  const insert = (panel: Panel, index: number) => {
    const { dashboard, change } = latestAutosave(stored.id); // Undo runs after later changes
    const current = dashboard.value.panels;
    return change({ panels: current.toSpliced(index, 0, { ...panel, id: freeId(current) }) });
  };
  const replace = (panel: Panel) => setPanels(panels.map((other) => (other.id === panel.id ? panel : other)));
  const append = async (panel: Panel) => {
    const error = await insert(panel, panels.length);
    if (!error) document.querySelector(".dashboard-grid > :last-child")?.scrollIntoView({ block: "nearest" });
    return error;
  };
  const actionsOf = (panel: Panel, index: number): PanelActions => ({
    edit: () => setEdited(panel),
    duplicate: () => insert(panel, index + 1),
    remove() {
      showToast(`Removed ${panelTitle(panel, values)}`, { undo: () => insert(panel, index) });
      void setPanels(panels.toSpliced(index, 1));
    },
    dismissNotes: () => replace({ ...panel, notes: [] }),
    resize: (size) => replace({ ...panel, ...size }),
    aim: setTarget,
    move: (to) => to !== index && panels[to] && setPanels(panels.toSpliced(index, 1).toSpliced(to, 0, panel)),
  });
  return (
    <div class="dashboard">
      {description && <p class="quiet">{description}</p>}
      <div class="tools">
        <VariableBar choices={choices ?? []} />
        <ImportNotes subject={name} notes={notes} dismiss={isEditable ? () => autosave.change({ notes: [] }) : undefined} />
        <DashboardActions stored={stored} autosave={autosave} addPanel={() => setEdited(TEMPLATES.Requests.Chart)} />
      </div>
      <SaveError autosave={autosave} />
      {panels.length === 0 && (
        <EmptyState icon="dashboards" title="This dashboard has no panels">
          {isEditable && "Select Add panel, or Add to dashboard in the menu of any chart."}
        </EmptyState>
      )}
      {!choices && <Loading>Loading…</Loading>}
      <div class="dashboard-grid">
        {choices &&
          panels.map((panel, index) => (
            <PanelCard
              key={panel.id}
              {...{ panel, index, values }}
              refreshSeconds={refresh_seconds}
              isTarget={index === target}
              actions={isEditable ? actionsOf(panel, index) : undefined}
            />
          ))}
      </div>
      {edited && (
        <PanelEditor
          initial={edited}
          values={values}
          save={edited.id ? replace : append}
          close={() => setEdited(undefined)}
        />
      )}
    </div>
  );
}

function freeId(panels: readonly Panel[]): string {
  let number = panels.length + 1;
  while (panels.some(({ id }) => id === String(number))) number++;
  return String(number);
}
