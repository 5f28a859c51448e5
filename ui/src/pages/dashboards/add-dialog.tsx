import { useState } from "preact/hooks";

import { sendJson } from "../../api/client";
import { navigate } from "../../state/location";
import { Select, TextInput } from "../../components/inputs";
import { FormDialog } from "../../components/form-dialog";
import { createDashboard, dashboardLink, dashboardPath, replaceDashboard, useDashboardList } from "./requests";
import type { PanelDraft, StoredDashboard } from "./types";

/** Users often add several charts to one dashboard. */
let lastId: string | undefined;

/** Adds a panel to a new or an existing dashboard. */
export function AddDialog({ panel, close }: { panel: PanelDraft; close: () => void }) {
  const { data, error: listError } = useDashboardList();
  const dashboards = data?.dashboards.filter(({ shipped }) => !shipped) ?? [];
  const [selectedId, select] = useState<string>();
  const id = selectedId ?? (dashboards.find((each) => each.id === lastId) ?? dashboards[0])?.id ?? "";
  const [name, setName] = useState("");
  const [title, setTitle] = useState(panel.title ?? "");
  const [opens, setOpens] = useState(true);
  const isLoading = !data && !listError;
  const submit = async () => {
    if (listError && !data && selectedId !== "") return listError.detail;
    const titled = { ...panel, title };
    const { result, error } = await (id
      ? appendPanel(id, titled)
      : createDashboard({ name: name.trim() || "My dashboard", panels: [titled] }));
    lastId = result?.id;
    if (result && opens) navigate(dashboardLink(result.id));
    return error;
  };
  return (
    <FormDialog title="Add to dashboard" action="Add" {...{ submit, close, isLoading }}>
      <div class="whole-row" aria-busy={isLoading}>
        <Select
          label="Dashboard"
          value={id}
          set={select}
          options={[...dashboards.map((each) => [each.id, each.name] as const), ["", "New dashboard"]]}
        />
      </div>
      {!id && (
        <div class="whole-row">
          <TextInput label="Name of the dashboard" placeholder="My dashboard" value={name} set={setName} />
        </div>
      )}
      <div class="whole-row">
        <TextInput label="Title of the panel" placeholder="Automatic" value={title} set={setTitle} />
      </div>
      <label class="checkbox whole-row">
        <input type="checkbox" checked={opens} onChange={() => setOpens(!opens)} /> Open the dashboard
      </label>
    </FormDialog>
  );
}

async function appendPanel(id: string, panel: PanelDraft) {
  const outcome = await sendJson<StoredDashboard>("GET", dashboardPath(id));
  if (!outcome.result) return outcome;
  const { dashboard } = outcome.result;
  return replaceDashboard(outcome.result, { ...dashboard, panels: [...dashboard.panels, panel] });
}
