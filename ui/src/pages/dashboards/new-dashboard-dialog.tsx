import { useState } from "preact/hooks";

import { navigate } from "../../state/location";
import { TextInput } from "../../components/inputs";
import { FormDialog } from "../../components/form-dialog";
import { copyName, createDashboard, dashboardLink } from "./requests";
import type { Dashboard } from "./types";

/** Asks for a name, creates an empty dashboard or a copy of `original`, and opens it. */
export function NewDashboardDialog({ original, close }: { original?: Dashboard; close: () => void }) {
  const [name, setName] = useState("");
  const defaultName = original ? copyName(original.name) : "My dashboard";
  const submit = async () => {
    const { result, error } = await createDashboard({ ...original, name: name.trim() || defaultName });
    if (result) navigate(dashboardLink(result.id), { force: true }); // a copy has the changes that were not saved
    return error;
  };
  return (
    <FormDialog title={original ? "Copy dashboard" : "New dashboard"} action="Create" submit={submit} close={close}>
      <TextInput label="Name" placeholder={defaultName} value={name} set={setName} />
    </FormDialog>
  );
}
