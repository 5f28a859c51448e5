import { signal } from "@preact/signals";
import { useState } from "preact/hooks";

import { sendJson } from "../../api/client";
import { describeRequirement, isDenied } from "../../api/me";
import { FormDialog } from "../../components/form-dialog";
import { Name } from "../../components/name";
import { setParameters } from "../../state/location";
import type { Node } from "./types";

/** Changes with each removal, so that queries load again. */
export const nodesRevision = signal("");

/** Hosts that report have no button here, because they would return unless they are enrolled. */
export function RemoveNode({ node: { id, name, status } }: { node: Node }) {
  if (!["down", "not_reporting", "stopped"].includes(status)) return null;
  return <RemoveHost id={id} name={name} />;
}

/** A button that removes a host after a confirmation. */
export function RemoveHost({ id, name }: { id: string; name: string }) {
  const [isOpen, setOpen] = useState(false);
  const submit = async () => {
    const { error } = await sendJson("DELETE", `/api/v1/nodes/${encodeURIComponent(id)}`);
    if (error) return error;
    nodesRevision.value = String(performance.now());
    setParameters({ node: "" });
    return undefined;
  };
  const denial = isDenied("remove_hosts") ? describeRequirement("remove hosts") : undefined;
  return (
    <div class="tools">
      <button type="button" disabled={denial !== undefined} title={denial} onClick={() => setOpen(true)}>
        Remove host
      </button>
      {isOpen && (
        <FormDialog title="Remove host" action="Remove" submit={submit} close={() => setOpen(false)}>
          <p>
            <Name value={name} /> leaves the lists, and its alert ends. Its metrics stay. If it is enrolled, its token is
            revoked. Otherwise it returns if its agent reports again.
          </p>
        </FormDialog>
      )}
    </div>
  );
}
