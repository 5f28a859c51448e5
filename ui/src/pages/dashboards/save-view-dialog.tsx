import { useState } from "preact/hooks";

import { linkHere } from "../../state/location";
import { TextInput } from "../../components/inputs";
import { FormDialog } from "../../components/form-dialog";
import { showToast } from "../../components/toast";
import { VIEWS, sendChange } from "./requests";

/** Saves the URL of the current page under a name. */
export function SaveViewDialog({ close }: { close: () => void }) {
  const [name, setName] = useState("");
  const defaultName = [...document.title.replace(/ · Spanhouse$/, "")].slice(0, 200).join("");
  const submit = async () => {
    const view = { name: name.trim() || defaultName, url: linkHere({}) };
    const { error } = await sendChange("POST", VIEWS, view);
    if (!error) showToast(`Saved the view ${view.name}`);
    return error;
  };
  return (
    <FormDialog title="Save view" action="Save" submit={submit} close={close}>
      <div class="whole-row">
        <TextInput label="Name" placeholder={defaultName} value={name} set={setName} />
      </div>
      <p class="quiet whole-row">
        Saves this page with its filters and time range. Find it under Dashboards, or with Ctrl K.
      </p>
    </FormDialog>
  );
}
