import { useEffect, useState } from "preact/hooks";

import { describeRequirement, isDenied } from "../../api/me";
import { usePresent } from "../../api/query";
import { EmptyState } from "../../components/empty-state";
import { Icon } from "../../components/icon";
import { QueryContent } from "../../components/query-content";
import { ReadOnlyNotice } from "../../components/read-only-notice";
import { SearchField, searchText } from "../../components/search-field";
import { SelectionPanel } from "../../components/selection-panel";
import { StateFilter } from "../../components/state";
import { LocationMap } from "../../locations/location-map";
import { PageActions } from "../../shell/slots";
import { parameter, setParameters } from "../../state/location";
import { TruncationNotice } from "../alerts/text";
import { AgentHint } from "./agent-hint";
import { CheckForm } from "./check-form";
import { CheckPanel } from "./check-panel";
import { CheckTable } from "./check-table";
import "./checks.css";
import { checksRevision } from "./requests";
import { isWaiting } from "./text";
import { type Check, type Checks, STATES } from "./types";

const MAX_CHECKS = 10_000;

/** All checks, worst first. The parameter `check` opens the side panel. */
export function ChecksPage() {
  const query = usePresent<Checks>("/api/v1/checks", { limit: MAX_CHECKS }, checksRevision.value);
  return <QueryContent query={query}>{(data) => <CheckList {...data} />}</QueryContent>;
}

function CheckList({ checks: listed, meta }: Checks) {
  // A new check is shown until the list has it, or until the next change.
  const [created, setCreated] = useState<{ check: Check; revision: string }>();
  const isPending = created?.revision === checksRevision.value && !listed.some(({ name }) => name === created.check.name);
  useEffect(() => void (isPending || setCreated(undefined)), [created, isPending]);
  const checks = isPending ? [created.check, ...listed] : listed;
  const isCreating = parameter("new") !== "" && meta.may_write;
  const setCreating = (isOpen: boolean) => setParameters({ new: isOpen ? "1" : "" }, { replace: true });
  const [name, state] = [parameter("check"), parameter("state")];
  const matches = checks.filter(createMatcher(searchText()));
  const count = (state: string) => matches.filter((check) => check.state === state).length;
  const rows = matches.filter((check) => !state || check.state === state);
  const probes = checks.filter(({ type }) => type !== "heartbeat");
  const createButton = (
    <button
      type="button"
      class="main"
      disabled={!meta.may_write}
      aria-describedby={meta.may_write ? undefined : "read-only"}
      onClick={() => setCreating(true)}
    >
      <Icon name="plus" /> New check
    </button>
  );
  return (
    <div class="checks">
      <ReadOnlyNotice />
      {meta.error && (
        <div class="notice problem" role="alert">
          <p>The checks file is invalid, so its previous version stays in use: {meta.error}</p>
        </div>
      )}
      {checks.length > 0 ? (
        <div class="tools">
          <PageActions>{createButton}</PageActions>
          <SearchField label="Search checks" isMainFilter />
          <StateFilter counts={Object.fromEntries(STATES.map((state) => [state, count(state)]))} />
        </div>
      ) : (
        <EmptyState icon="checks" title="No checks yet" action={createButton}>
          A check requests a URL, opens a port, pings a host or waits for a cron job, and alerts you if that fails. To keep
          checks in version control, set the option <code>checks_file</code>.
        </EmptyState>
      )}
      {!meta.may_write && (
        <p id="read-only" class="notice">
          {meta.may_pause ? "You can only pause and resume checks." : "You can only read."}{" "}
          {isDenied("change_checks") && describeRequirement("change checks", "admin")}
        </p>
      )}
      {!name && probes.some(isWaiting) && probes.every((check) => check.paused || isWaiting(check)) && <AgentHint />}
      <TruncationNotice meta={meta} hint="These are the worst." />
      <div class="monitors">
        <div>
          {rows.length > 0 && <CheckTable checks={rows} meta={meta} />}
          {rows.length === 0 && checks.length > 0 && <p class="notice">No check matches the filter.</p>}
          <LocationMap checks={rows} />
        </div>
        {name && (
          <SelectionPanel name="check">
            <CheckPanel name={name} check={checks.find((check) => check.name === name)} meta={meta} />
          </SelectionPanel>
        )}
      </div>
      {isCreating && (
        <CheckForm
          usedNames={checks.map((check) => check.name)}
          locations={meta.locations}
          onCreated={(name, type) => setCreated({ check: pendingCheck(name, type), revision: checksRevision.value })}
          close={() => setCreating(false)}
        />
      )}
    </div>
  );
}

/** Return a check that was just created. Only the server knows its defaults, and which parts of its URL are secret. */
function pendingCheck(name: string, type: string): Check {
  return {
    ...{ name, type, target: "", service: null, source: "api", paused: false, interval_ns: 0, labels: {} },
    ...{ state: "unknown", since: null, locations_total: 0, locations_up: 0, duration_ns: null, locations: [] },
    ...{ uptime: { "1d": null, "30d": null }, certificate_expires: null, timeline: [], public: false, grace_ns: null, time_zone: null, next_due: null },
  };
}

/** Return a test for checks that have each word in their name, type, target, service, labels or locations. */
function createMatcher(search: string): (check: Check) => boolean {
  const words = search.toLowerCase().split(/\s+/);
  return ({ name, type, target, service, labels, locations }) => {
    const pairs = Object.entries(labels).map((pair) => pair.join("="));
    const text = [name, type, target, service, ...pairs, ...locations.map(({ location }) => location)].join(" ");
    return words.every((word) => text.toLowerCase().includes(word));
  };
}
