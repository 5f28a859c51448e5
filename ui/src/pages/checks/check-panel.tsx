import { useQuery } from "../../api/query";
import { Age } from "../../components/age";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { ServiceLink } from "../../components/service-link";
import { StateLabel } from "../../components/state";
import { formatDuration, formatTime } from "../../format";
import { link } from "../../state/location";
import { range } from "../../state/range";
import { labelMatchers } from "../alerts/matchers";
import { AgentHint } from "./agent-hint";
import { CheckActions } from "./check-actions";
import { CheckHistory } from "./check-history";
import { ReportCommands } from "./report-commands";
import { checkPath } from "./requests";
import { PublicLinks } from "./public-links";
import { CheckState, Expiry, TYPE_NAMES, describeProblem, formatUptime } from "./text";
import type { Check, CheckDetails, ChecksMeta, Result } from "./types";

interface Props {
  name: string;
  /** From the list, so that both show the same state. */
  check: Check | undefined;
  meta: ChecksMeta;
}

/** The present state of a check, and its history in the time range. */
export function CheckPanel({ name, check, meta }: Props) {
  const query = useQuery<CheckDetails>(check ? checkPath(name) : "", range.value);
  if (!check)
    return (
      <p class="notice">
        There is no check <Name value={name} />.
      </p>
    );
  const isHeartbeat = check.type === "heartbeat";
  const silent = check.locations.find(({ at }) => at === null);
  return (
    <>
      <h2>
        <Name value={name} />
      </h2>
      <p>
        <CheckState check={check} waiting="Waiting for the first result" />{" "}
        {check.since && (
          <span class="quiet">
            since {formatTime(check.since)} (<Age since={check.since} />)
          </span>
        )}
      </p>
      <CheckActions check={check} meta={meta} />
      <Facts check={check} />
      {isHeartbeat && !check.paused && <Results results={check.locations.filter(({ at }) => at)} label="Last run" />}
      {isHeartbeat && <ReportCommands name={name} isInGroup={meta.primary !== null} />}
      {!isHeartbeat && !check.paused && check.target && (
        <>
          <h3>
            Locations: {check.locations_up} of {check.locations_total} up
          </h3>
          <Results results={check.locations} label="Locations" />
          {(silent || check.locations.length === 0) && <AgentHint location={silent?.location ?? ""} />}
        </>
      )}
      <QueryContent query={query}>
        {(details) => (
          <>
            <CheckHistory details={details} />
            <h3>Latest failures</h3>
            <Results results={details.failures} label="Failures" />
            {details.failures.length === 0 && (details.uptime ?? 1) === 1 && <p class="notice">No run has failed in this time range.</p>}
          </>
        )}
      </QueryContent>
    </>
  );
}

function Facts({ check }: { check: Check }) {
  const { type, target, interval_ns, uptime, certificate_expires, service, labels, grace_ns, time_zone, next_due } = check;
  const facts = {
    [TYPE_NAMES[type] ?? type]: target && <Name value={target} />,
    Interval: !grace_ns && interval_ns > 0 && formatDuration(interval_ns),
    "Time zone": time_zone,
    "Next run": next_due && `due ${formatTime(next_due)}`,
    "Grace time": grace_ns !== null && formatDuration(grace_ns),
    Uptime: uptime["30d"] !== null && `${formatUptime(uptime["1d"])} in a day, ${formatUptime(uptime["30d"])} in 30 days`,
    Certificate: certificate_expires && [<Expiry at={certificate_expires} />, `, until ${formatTime(certificate_expires)}`],
    Service: service && <ServiceLink name={service} />,
    Labels: Object.keys(labels).length > 0 && <code>{labelMatchers(labels)}</code>,
    Public: check.public && <PublicLinks name={check.name} />,
  };
  return <dl>{Object.entries(facts).map(([term, value]) => value && [<dt>{term}</dt>, <dd>{value}</dd>])}</dl>;
}

/** Runs with their errors, linked to their traces. */
function Results({ results, label }: { results: readonly Result[]; label: string }) {
  return (
    <ul class="state-items results-of-runs" aria-label={label}>
      {results.map((result) => (
        <li>
          <StateLabel state={result.state} />
          <div>
            <Name value={result.location} />{" "}
            <span class="quiet">{result.at && formatTime(result.at)}{result.duration_ns !== null && `, ${formatDuration(result.duration_ns)}`}</span>
            <p>{describeProblem(result)}</p>
          </div>
          {result.trace_id && <a href={link(`/traces/${result.trace_id}`)}>Trace</a>}
        </li>
      ))}
    </ul>
  );
}
