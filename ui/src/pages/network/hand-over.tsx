import { useState } from "preact/hooks";

import { sendJson } from "../../api/client";
import { FormDialog } from "../../components/form-dialog";
import { showToast } from "../../components/toast";

/** The button that makes a standby the primary. */
export function HandOver({ to }: { to: string }) {
  const [isOpen, setOpen] = useState(false);
  const submit = async () => {
    const { error } = await sendJson("POST", "/api/v1/primary", { to });
    if (!error) showToast(`${to} becomes the primary in about seven seconds.`);
    return error;
  };
  return (
    <>
      <button type="button" aria-label={`Hand over to ${to}`} onClick={() => setOpen(true)}>
        Hand over
      </button>
      {isOpen && (
        <FormDialog title={`Hand over to ${to}?`} action="Hand over" submit={submit} close={() => setOpen(false)}>
          <p>Notifications wait for about seven seconds. Then {to} sends them, and you change checks, rules, SLOs and receivers there.</p>
        </FormDialog>
      )}
    </>
  );
}
