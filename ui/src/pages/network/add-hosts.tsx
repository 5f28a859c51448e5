import { useState } from "preact/hooks";

import { sendJson } from "../../api/client";
import { describeRequirement, isDenied } from "../../api/me";
import { useQuery } from "../../api/query";
import type { EnrolmentAnswer } from "../../api/schemas";
import type { Status } from "../../api/types";
import { CopyButton } from "../../components/copy-button";
import { FormDialog } from "../../components/form-dialog";
import { Select, Switch, TextInput } from "../../components/inputs";
import { ManualLink } from "../../components/manual-link";
import { formatTime } from "../../format";
import { PageActions } from "../../shell/slots";
import { findDestination } from "../start/snippets";
import { quote } from "./agent-command";
import type { Primary } from "./types";

const LIFETIMES = [
  ["1h", "In an hour"],
  ["1d", "In a day"],
  ["30d", "In 30 days"],
] as const;

type Enrolment = EnrolmentAnswer & { location: string; scraping: boolean };

/** A button that creates an enrolment token, and shows the command that starts an agent with it. */
export function AddHosts() {
  const [isOpen, setOpen] = useState(false);
  const [enrolment, setEnrolment] = useState<Enrolment>();
  const denial = isDenied("enrol_agents") ? describeRequirement("add hosts", "admin") : undefined;
  return (
    <>
      <PageActions>
        <button type="button" class="main" disabled={denial !== undefined} title={denial} onClick={() => setOpen(true)}>
          Add hosts
        </button>
      </PageActions>
      {isOpen && <OptionsDialog show={setEnrolment} close={() => setOpen(false)} />}
      {enrolment && !isOpen && <CommandDialog enrolment={enrolment} close={() => setEnrolment(undefined)} />}
    </>
  );
}

function OptionsDialog({ show, close }: { show: (enrolment: Enrolment) => void; close: () => void }) {
  const [location, setLocation] = useState("");
  const [expires, setExpires] = useState<string>("1h");
  const [scraping, setScraping] = useState(false);
  const submit = async () => {
    const { result, error } = await sendJson<EnrolmentAnswer>("POST", "/api/v1/enrolment-tokens", {
      location,
      expires,
      scraping,
    });
    if (result) show({ ...result, location: location.trim(), scraping });
    return error;
  };
  return (
    <FormDialog title="Add hosts" action="Create command" submit={submit} close={close}>
      <TextInput label="Location" placeholder="Chosen by each agent" value={location} set={setLocation} />
      <Select label="The command expires" value={expires} set={setExpires} options={LIFETIMES} />
      <div class="tools whole-row">
        <Switch label="Allow scraping" value={scraping} set={setScraping} /> Allow scraping of Prometheus targets
      </div>
    </FormDialog>
  );
}

function CommandDialog({ enrolment, close }: { enrolment: Enrolment; close: () => void }) {
  const status = useQuery<Status>("/api/v1/status", {}, { refetchOnUpdate: false });
  const group = useQuery<Primary>("/api/v1/primary", {}, { refetchOnUpdate: false });
  if (![status, group].every((query) => query.data || query.error)) return null;
  const destination = status.data && findDestination(status.data.receiving, "", window.location.hostname);
  const instances = group.data?.members.filter((member) => member.role !== "witness") ?? [];
  // Agents enrol only at their collector, so it must be a member that is running.
  const member = instances.find(({ reachable }) => reachable);
  const collector = member?.url ?? destination?.http ?? "http://COLLECTOR_HOST:4318";
  const copies = instances.filter((other) => other !== member).map(({ url }) => url);
  const flags = [`--collector ${quote(collector)}`, ...copies.map((url) => `--copy ${quote(url)}`)];
  if (enrolment.location) flags.push(`--location=${quote(enrolment.location)}`);
  // A variable, because all users of a host can read the arguments of a process.
  const command = `SPANHOUSE_AGENT_ENROLMENT_TOKEN=${enrolment.token} spanhouse-agent ${flags.join(" ")}`;
  return (
    <FormDialog title="Run this on each host" close={close}>
      <p class="whole-row">
        <ManualLink to="docs/guides/agent.md#install-and-start">Install the agent</ManualLink> first.
        {enrolment.scraping && " To scrape, add --scrape prometheus.yml to the command."}
      </p>
      <div class="agent-command whole-row">
        <pre>{command}</pre>
        <CopyButton text={command} />
      </div>
      <p class="quiet whole-row">
        It is shown only once, and adds hosts until {formatTime(enrolment.expires_at)}. Each agent gets its own token,
        and can restart with this command at any time.
        {destination?.isUnknown && " Replace COLLECTOR_HOST with the address of a collector."}
        {destination?.isLocal && " The collector listens only on this machine; see the option otlp_http."}
      </p>
    </FormDialog>
  );
}
