import { useState } from "preact/hooks";

import { describeRequirement } from "../../api/me";
import { link, navigate } from "../../state/location";
import { withTenant } from "../../state/tenant";
import type { Autosave } from "./autosave";
import { SettingsDialog } from "./editor/settings-dialog";
import { FormDialog } from "../../components/form-dialog";
import { Icon } from "../../components/icon";
import { PageActions, PageMenuItems, PageState } from "../../shell/slots";
import { NewDashboardDialog } from "./new-dashboard-dialog";
import { dashboardPath, sendChange } from "./requests";
import type { StoredDashboard } from "./types";

interface Props {
  stored: StoredDashboard;
  autosave: Autosave;
  addPanel: () => void;
}

/** The buttons that concern a whole dashboard. */
export function DashboardActions({ stored: { id, shipped, can_write }, autosave, addPanel }: Props) {
  const [dialog, setDialog] = useState<"settings" | "copy" | "delete">();
  const close = () => setDialog(undefined);
  const dashboard = autosave.dashboard.value;
  const isEditable = can_write && !shipped;
  const remove = async () => {
    const { error } = await sendChange("DELETE", dashboardPath(id));
    if (!error) navigate(link("/dashboards"), { replace: true, force: true });
    return error;
  };
  const saveState = autosave.isSaving.value ? "Saving…" : autosave.error.value ? "Not saved" : "Saved";
  return (
    <>
      <PageState>
        <small class="quiet" role="status">
          {isEditable ? saveState : "Read-only"}
        </small>
      </PageState>
      {!can_write && <span class="quiet">{describeRequirement("make changes")}</span>}
      <PageActions>
        {isEditable && (
          <button type="button" class="main" onClick={addPanel}>
            <Icon name="plus" /> Add panel
          </button>
        )}
        {can_write && shipped && (
          <button type="button" onClick={() => setDialog("copy")}>
            Copy to edit
          </button>
        )}
      </PageActions>
      <PageMenuItems>
        {isEditable && (
          <>
            <button type="button" onClick={() => setDialog("settings")}>
              <Icon name="settings" /> Settings
            </button>
            <button type="button" onClick={() => setDialog("copy")}>
              <Icon name="copy" /> Duplicate
            </button>
          </>
        )}
        <a href={withTenant(`${dashboardPath(id)}/export`)} download={`${dashboard.name}.json`}>
          <Icon name="download" /> Export as JSON
        </a>
        {isEditable && (
          <button type="button" class="bad" onClick={() => setDialog("delete")}>
            <Icon name="trash" /> Delete
          </button>
        )}
      </PageMenuItems>
      {dialog === "settings" && <SettingsDialog dashboard={dashboard} save={autosave.change} close={close} />}
      {dialog === "copy" && <NewDashboardDialog original={dashboard} close={close} />}
      {dialog === "delete" && (
        <FormDialog title="Delete dashboard" action="Delete" submit={remove} close={close}>
          <p>
            Delete <strong>{dashboard.name}</strong> for everyone? This cannot be undone.
          </p>
        </FormDialog>
      )}
    </>
  );
}

/** Why changes are not saved, with ways to keep or drop them. */
export function SaveError({ autosave: { error, hasConflict, dashboard, change, discard, overwrite } }: { autosave: Autosave }) {
  const [isCopying, setCopying] = useState(false);
  if (!error.value) return null;
  return (
    <div class="notice problem" role="alert">
      <p>Your changes are not saved: {error.value}.</p>
      <p class="tools">
        <button type="button" onClick={() => setCopying(true)}>
          Save as a copy
        </button>
        <button type="button" onClick={() => void discard()}>
          Discard my changes
        </button>
        <button type="button" onClick={() => void (hasConflict.value ? overwrite() : change({}))}>
          {hasConflict.value ? "Replace their changes" : "Try again"}
        </button>
      </p>
      {isCopying && <NewDashboardDialog original={dashboard.value} close={() => setCopying(false)} />}
    </div>
  );
}
