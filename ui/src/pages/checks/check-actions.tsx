import { useState } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { CheckDefinitionAnswer } from "../../api/schemas";
import { Name } from "../../components/name";
import { ErrorNotice } from "../../components/query-content";
import { Dialog } from "../../shell/dialog";
import { setParameters } from "../../state/location";
import { CheckForm } from "./check-form";
import { checkPath, useChange } from "./requests";
import type { Check, ChecksMeta } from "./types";

/** Buttons that edit, pause and delete a check, or the reason why they are disabled. */
export function CheckActions({ check: { name, paused, source }, meta }: { check: Check; meta: ChecksMeta }) {
  const [dialog, setDialog] = useState<"edit" | "delete">();
  const [{ error }, change] = useChange();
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
        <button {...pauseButton} onClick={() => void change("POST", `${checkPath(name)}/${paused ? "resume" : "pause"}`)}>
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
        <span class="bad" role="alert">
          {error}
        </span>
      </div>
      {dialog === "edit" && <EditForm name={name} locations={meta.locations} close={close} />}
      {dialog === "delete" && <DeleteDialog name={name} close={close} />}
    </>
  );
}

function EditForm({ name, locations, close }: { name: string; locations: readonly string[]; close: () => void }) {
  const path = `${checkPath(name)}/definition`;
  const { data, error } = useQuery<CheckDefinitionAnswer>(path, {}, { refetchOnUpdate: false });
  if (error) return <ErrorNotice error={error} />;
  if (!data?.definition) return null;
  return <CheckForm stored={{ name, definition: data.definition }} locations={locations} close={close} />;
}

function DeleteDialog({ name, close }: { name: string; close: () => void }) {
  const [{ error }, change] = useChange();
  const handleDelete = async () => (await change("DELETE", checkPath(name))) && setParameters({ check: "" });
  return (
    <Dialog title="Delete check" class="check-dialog" close={close}>
      <div>
        <h2>
          Delete <Name value={name} />?
        </h2>
        <p>Agents stop running the check. Its definition cannot be restored. To stop it for a while, pause it.</p>
        <p class="bad" role="alert">
          {error}
        </p>
        <div class="tools">
          <button type="button" onClick={close}>
            Cancel
          </button>
          <button type="button" class="main destructive" onClick={() => void handleDelete()}>
            Delete
          </button>
        </div>
      </div>
    </Dialog>
  );
}
