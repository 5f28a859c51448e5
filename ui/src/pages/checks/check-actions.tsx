import { useState } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { CheckDefinitionAnswer } from "../../api/schemas";
import { FormDialog } from "../../components/form-dialog";
import { Name } from "../../components/name";
import { ErrorNotice } from "../../components/query-content";
import { showToast } from "../../components/toast";
import { setParameters } from "../../state/location";
import { CheckForm } from "./check-form";
import { checkPath, sendChange } from "./requests";
import type { Check, ChecksMeta } from "./types";

/** Buttons that edit, pause and delete a check, or the reason why they are disabled. */
export function CheckActions({ check: { name, paused, source }, meta }: { check: Check; meta: ChecksMeta }) {
  const [dialog, setDialog] = useState<"edit" | "delete">();
  const close = () => setDialog(undefined);
  const attributes = (isAllowed: boolean) => {
    const reason = source === "file" ? "in-file" : isAllowed ? undefined : "read-only";
    return { type: "button", disabled: reason !== undefined, "aria-describedby": reason } as const;
  };
  const [button, pauseButton] = [attributes(meta.may_write), attributes(meta.may_pause)];
  return (
    <>
      <div class="tools">
        <button {...button} onClick={() => setDialog("edit")}>
          Edit
        </button>
        <button {...pauseButton} onClick={() => void setPaused(name, !paused)}>
          {paused ? "Resume" : "Pause"}
        </button>
        <button {...button} onClick={() => setDialog("delete")}>
          Delete
        </button>
        {source === "file" && (
          <span id="in-file" class="quiet">
            Defined in the checks file. Change it there.
          </span>
        )}
      </div>
      {dialog === "edit" && <EditForm name={name} locations={meta.locations} close={close} />}
      {dialog === "delete" && <DeleteDialog name={name} close={close} />}
    </>
  );
}

async function setPaused(name: string, isPaused: boolean): Promise<void> {
  const action = isPaused ? "pause" : "resume";
  const { error } = await sendChange("POST", `${checkPath(name)}/${action}`);
  if (error) showToast(`Cannot ${action} the check: ${error}`, { isError: true });
}

function EditForm({ name, locations, close }: { name: string; locations: readonly string[]; close: () => void }) {
  const path = `${checkPath(name)}/definition`;
  const { data, error } = useQuery<CheckDefinitionAnswer>(path, {}, { refetchOnUpdate: false });
  if (error) return <ErrorNotice error={error} />;
  if (!data?.definition) return null;
  return <CheckForm stored={{ name, definition: data.definition }} locations={locations} close={close} />;
}

function DeleteDialog({ name, close }: { name: string; close: () => void }) {
  const submit = async () => {
    const { error } = await sendChange("DELETE", checkPath(name));
    if (!error) setParameters({ check: "" });
    return error;
  };
  return (
    <FormDialog title="Delete check" action="Delete" submit={submit} close={close}>
      <p>
        Agents stop running <Name value={name} />, and its definition and history cannot be restored. To stop it for a while, pause it.
      </p>
    </FormDialog>
  );
}
