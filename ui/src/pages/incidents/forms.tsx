/** The dialogs that silence alerts, and that acknowledge an incident with a comment. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { user } from "../../api/me";
import type { AlertsAnswer } from "../../api/schemas";
import { FormDialog } from "../../components/form-dialog";
import { Select, TextInput } from "../../components/inputs";
import { showToast } from "../../components/toast";
import { plural } from "../../format";
import { browserStorage } from "../../state/storage";
import { formatMatchers, parseMatchers } from "../alerts/matchers";
import { incidentPath, useAlertQuery } from "../alerts/requests";
import { NAME_KEY, SILENCES_PATH, change } from "./actions";
import { AlertNames } from "./text";

const MATCHERS_HINT = 'Write conditions on labels, such as service="cart", severity=~"info|warning"';
const HOURS = [
  ["1", "1 hour"],
  ["4", "4 hours"],
  ["24", "1 day"],
  ["168", "1 week"],
] as const;

export function AcknowledgeDialog({ incident, close }: { incident: string; close: () => void }) {
  const submit = ({ by, comment, until }: Entries) =>
    change("POST", `${incidentPath(incident)}/acknowledge`, { by, comment, until: until.toISOString() });
  return (
    <Form title="Acknowledge" confirmation="Incident acknowledged" hours="24" {...{ submit, close }}>
      <p class="quiet whole-row">Stops repeated notifications and escalations of this incident.</p>
    </Form>
  );
}

export function SilenceDialog({ matchers: initial, close }: { matchers: string; close: () => void }) {
  const [text, setText] = useState(initial);
  const matchers = parseMatchers(text);
  const submit = async ({ by, comment, until }: Entries) =>
    matchers ? change("POST", SILENCES_PATH, { matchers, createdBy: by, comment, endsAt: until.toISOString() }) : MATCHERS_HINT;
  return (
    <Form title="Silence" confirmation="Silence created" hours="4" {...{ submit, close }}>
      <p class="quiet whole-row">Stops all notifications of the alerts with these labels.</p>
      <div class="whole-row">
        <TextInput label="Labels" placeholder='service="cart"' value={text} set={setText} />
      </div>
      <div class="whole-row" role="status">
        {matchers && <MatchingAlerts filter={formatMatchers(matchers)} />}
      </div>
    </Form>
  );
}

function MatchingAlerts({ filter }: { filter: string }) {
  const { data, error } = useAlertQuery<AlertsAnswer>("/api/v1/alerts", { filter });
  if (!data) return <span class="quiet">{error?.detail}</span>;
  const alerts = data.alerts.filter(({ state }) => state !== "resolved");
  if (!alerts.length) return <span class="quiet">No current alert has these labels.</span>;
  return (
    <>
      Matches {plural(alerts.length, "alert")}: <AlertNames alerts={alerts} />
    </>
  );
}

interface Entries {
  by: string;
  comment: string;
  until: Date;
}

interface FormProps {
  title: string;
  confirmation: string;
  /** The preselected duration. */
  hours: (typeof HOURS)[number][0];
  /** Returns why it has failed. */
  submit: (entries: Entries) => Promise<string | undefined>;
  close: () => void;
  children: ComponentChildren;
}

function Form({ title, confirmation, hours: initialHours, submit, close, children }: FormProps) {
  const [by, setBy] = useState(browserStorage.getItem(NAME_KEY) ?? "");
  const [comment, setComment] = useState("");
  const [hours, setHours] = useState(initialHours);
  const handleSubmit = async () => {
    browserStorage.setItem(NAME_KEY, by);
    const error = await submit({ by, comment, until: new Date(Date.now() + Number(hours) * 3_600_000) });
    if (!error) showToast(confirmation);
    return error;
  };
  return (
    <FormDialog title={title} action={title} submit={handleSubmit} close={close}>
      {children}
      <div class="whole-row">
        <TextInput label="Comment" value={comment} set={setComment} />
      </div>
      {!user.value && <TextInput label="Your name" value={by} set={setBy} />}
      <Select label="Duration" value={hours} set={setHours} options={HOURS} />
    </FormDialog>
  );
}
