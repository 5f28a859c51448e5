import { useState } from "preact/hooks";

import { alertSummary, loadAlertSummary } from "../../api/alert-summary";
import { sendJson } from "../../api/client";
import { describeRequirement } from "../../api/me";
import type { NotificationAnswer } from "../../api/schemas";
import { Badge } from "../../components/badge";
import { Card } from "../../components/card";
import { EmptyState } from "../../components/empty-state";
import { EncryptionNotice } from "../../components/encryption-notice";
import { FormDialog } from "../../components/form-dialog";
import { Icon } from "../../components/icon";
import { Menu } from "../../components/menu";
import { QueryContent } from "../../components/query-content";
import { ReadOnlyNotice } from "../../components/read-only-notice";
import { showToast } from "../../components/toast";
import { PageActions } from "../../shell/slots";
import { parameter, setParameters } from "../../state/location";
import { ReceiverForm, describeSeverity } from "./receiver-form";
import { typeTitles } from "./receiver-types";
import { type Receiver, type Receivers, canCreateReceiver, changeReceiver, useReceivers } from "./use-receivers";

/** Where notifications go. The parameter `new` opens the form. */
export function ReceiversPage() {
  return <QueryContent query={useReceivers()}>{(list) => <ReceiverList list={list} />}</QueryContent>;
}

function ReceiverList({ list }: { list: Receivers }) {
  const canCreate = canCreateReceiver(list);
  const closeForm = () => setParameters({ new: "" }, { replace: true });
  const createButton = (
    <button type="button" class="main" disabled={!canCreate} onClick={() => setParameters({ new: "1" }, { replace: true })}>
      <Icon name="plus" />
      New receiver
    </button>
  );
  return (
    <div class="stack receivers">
      <ReadOnlyNotice />
      {list.notifies ? (
        <PageActions>{createButton}</PageActions>
      ) : (
        <Card>
          <EmptyState icon="receivers" title="Alerts are not sent to anyone" action={createButton}>
            Add a receiver to hear of incidents in a chat, by email, on a pager or through a webhook.
          </EmptyState>
        </Card>
      )}
      {!canCreate && (
        <p class="notice">
          {list.unavailable ? `You cannot add a receiver here: ${list.unavailable}.` : describeRequirement("change receivers", "admin")}
        </p>
      )}
      <Card isFlush>
        <ul aria-label="Receivers">
          {list.receivers.map((receiver) => (
            <ReceiverRow key={`${receiver.source} ${receiver.name}`} receiver={receiver} canChange={list.can_change} />
          ))}
        </ul>
      </Card>
      {list.can_change && list.receivers.some(({ secrets }) => secrets.length > 0) && <EncryptionNotice />}
      {canCreate && parameter("new") && (
        <ReceiverForm
          onCancel={closeForm}
          onSaved={(name) => {
            closeForm();
            showToast(`Created the receiver ${name}.`);
          }}
        />
      )}
    </div>
  );
}

function ReceiverRow({ receiver, canChange }: { receiver: Receiver; canChange: boolean }) {
  const [dialog, setDialog] = useState<"edit" | "delete">();
  const [isTesting, setTesting] = useState(false);
  const { name, type, source, file, address, settings, problem } = receiver;
  const failure = alertSummary.value?.failing_receivers.find((item) => item.receiver === name);
  const close = () => setDialog(undefined);
  const handleTest = async () => {
    if (isTesting) return;
    setTesting(true);
    await sendTest(name);
    setTesting(false);
  };
  const origin = source === "builtin" ? "Writes to the log of Spanhouse" : file ? `Defined in ${file}` : (settings["to"] ?? address);
  return (
    <li>
      <div>
        <div class="tools">
          <strong>{name}</strong>
          {source !== "builtin" && <Badge>{typeTitles(type) || "Discards alerts"}</Badge>}
          {source !== "api" && <Badge>{file ? "Read-only" : "Built-in"}</Badge>}
          {problem ? <Badge tone="warning">Not used</Badge> : failure && <Badge tone="bad">Failing</Badge>}
        </div>
        {origin && <small class="quiet">{origin}</small>}
        {(problem || failure) && <small class={problem ? "warn" : "bad"}>{problem ?? failure?.response}</small>}
      </div>
      <div>
        {source === "api" ? describeSeverity(receiver.min_severity) : file ? "By the routes of its file" : "All alerts"}
        {receiver.rules.length > 0 && <small class="quiet">Named by {listRules(receiver.rules)}</small>}
      </div>
      <div class="tools">
        {alertSummary.value?.can_write && type && !problem && (
          <button type="button" aria-label={`Send test to ${name}`} onClick={() => void handleTest()}>
            {isTesting ? "Sending…" : "Send test"}
          </button>
        )}
        {canChange && source === "api" && (
          <Menu label={`Actions for ${name}`}>
            <button type="button" onClick={() => setDialog("edit")}>
              <Icon name="edit" />
              Edit
            </button>
            <button type="button" class="danger" onClick={() => setDialog("delete")}>
              <Icon name="trash" />
              Delete
            </button>
          </Menu>
        )}
      </div>
      {dialog === "edit" && (
        <ReceiverForm
          stored={receiver}
          onCancel={close}
          onSaved={() => {
            close();
            showToast(`Saved the receiver ${name}.`);
          }}
        />
      )}
      {dialog === "delete" && <DeleteDialog receiver={receiver} close={close} />}
    </li>
  );
}

function DeleteDialog({ receiver: { name, rules }, close }: { receiver: Receiver; close: () => void }) {
  const submit = async () => {
    const { error } = await changeReceiver("DELETE", name);
    if (!error) showToast(`Deleted the receiver ${name}.`);
    return error;
  };
  return (
    <FormDialog title={`Delete ${name}?`} action="Delete" submit={submit} close={close}>
      <p>
        It gets no more notifications, and its secrets cannot be restored.
        {rules.length > 0 && ` It is still named by ${listRules(rules)}.`}
      </p>
    </FormDialog>
  );
}

async function sendTest(receiver: string): Promise<void> {
  const { result, error } = await sendJson<NotificationAnswer>("POST", "/api/v1/notifications/test", { receiver });
  const failure = error ?? result?.attempts.find((attempt) => !attempt.delivered)?.response;
  if (failure) showToast(`The test of ${receiver} failed: ${failure}`, { isError: true });
  else showToast(`The test was delivered to ${receiver}.`);
  await loadAlertSummary();
}

function listRules(names: readonly string[]): string {
  return names.length > 3 ? `${names.slice(0, 2).join(", ")} and ${names.length - 2} more rules` : names.join(", ");
}
