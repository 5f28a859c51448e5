import { useState } from "preact/hooks";

import { sendJson } from "../../api/client";
import { describeRequirement, isDenied } from "../../api/me";
import { useQuery } from "../../api/query";
import type { ReceiversAnswer, ReportScheduleAnswer, ReportScheduleBody, SentReport } from "../../api/schemas";
import { FormDialog } from "../../components/form-dialog";
import { Select } from "../../components/inputs";
import { showToast } from "../../components/toast";
import { formatTime } from "../../format";
import { PageActions } from "../../shell/slots";
import { link } from "../../state/location";

export const SCHEDULE_PATH = "/api/v1/weekly-report/schedule";

const DAY_NAMES = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
const WEEKDAYS = DAY_NAMES.map((name) => [name.toLowerCase(), name] as const);
const HOURS = Array.from({ length: 24 }, (_, hour) => [String(hour), `${hour}:00`] as const);
const TIME_ZONES = [...new Set(["UTC", ...Intl.supportedValuesOf("timeZone")])].map((name) => [name, name] as const);

interface Props extends ReportScheduleAnswer {
  /** The week on the page; empty for the latest. */
  week: string;
  reload: () => void;
}

/** Who gets the report, with the buttons that change this and send it. */
export function Schedule({ schedule, next_due, problem, week, reload }: Props) {
  const [isEditing, setEditing] = useState(false);
  const [isSending, setSending] = useState(false);
  const denial = isDenied("change_rules") && { disabled: true, title: describeRequirement("send reports") };
  const send = async () => {
    setSending(true);
    const query = new URLSearchParams(week ? { week } : {});
    const { result, error } = await sendJson<SentReport>("POST", `/api/v1/weekly-report/send?${query}`);
    setSending(false);
    if (result?.delivered) showToast(`The report was sent to ${schedule.receiver}.`);
    else showToast(`The report was not sent: ${error ?? result?.response}`, { isError: true });
    reload();
  };
  return (
    <>
      <PageActions>
        {next_due && (
          <button type="button" disabled={isSending} {...denial} onClick={() => void send()}>
            Send now
          </button>
        )}
        <button type="button" class="main" {...denial} onClick={() => setEditing(true)}>
          Schedule
        </button>
      </PageActions>
      <p class={problem ? "notice caution" : "notice"}>
        {next_due
          ? `Sent to ${schedule.receiver} each week. Next: ${formatTime(next_due)}.`
          : "The report is not sent to anyone. Choose a receiver under Schedule."}
        {problem && ` Problem: ${problem}`}
      </p>
      {isEditing && <ScheduleDialog saved={schedule} reload={reload} close={() => setEditing(false)} />}
    </>
  );
}

function ScheduleDialog({ saved, reload, close }: { saved: ReportScheduleBody; reload(): void; close(): void }) {
  const [draft, setDraft] = useState(saved);
  const { data } = useQuery<ReceiversAnswer>("/api/v1/receivers", {}, { refetchOnUpdate: false });
  const receivers = (data?.receivers ?? []).map(({ name }) => [name, name] as const);
  const field = (key: keyof ReportScheduleBody) => ({
    value: String(draft[key] ?? ""),
    set: (value: string) => setDraft({ ...draft, [key]: value }),
  });
  const save = async () => {
    const body = { ...draft, receiver: draft.receiver || null, hour: Number(draft.hour) };
    const { error } = await sendJson("PUT", SCHEDULE_PATH, body);
    if (!error) reload();
    return error;
  };
  const secondary = <a href={link("/receivers")}>Manage receivers</a>;
  return (
    <FormDialog title="Schedule" action="Save" submit={save} close={close} secondary={secondary}>
      <Select label="Receiver" {...field("receiver")} options={[["", "Nobody (off)"], ...receivers]} />
      <Select label="Weekday" {...field("weekday")} options={WEEKDAYS} />
      <Select label="Hour" {...field("hour")} options={HOURS} />
      <Select label="Time zone" {...field("time_zone")} options={TIME_ZONES} />
    </FormDialog>
  );
}
