/** The words for incidents, their causes and their alerts. */
import { currentMinute } from "../../components/age";
import { Badge } from "../../components/badge";
import { Names } from "../../components/name";
import { displayName, formatTime, formatTimeOrDate } from "../../format";
import { link } from "../../state/location";
import type { Alert, Cause, Incident } from "../alerts/types";
import { formatSentence } from "../explain/sentence";

const MAX_NAMES = 5;
const MINUTE_NS = 60e9;

export const incidentLink = (id: string): string => link(`/incidents/${encodeURIComponent(id)}`);

export const needsAttention = ({ ended, acknowledged, silenced }: Incident): boolean => !(ended || acknowledged || silenced);

/** Whether its harm lasts, and nobody handles it. */
export const isUrgent = (incident: Incident): boolean => needsAttention(incident) && !incident.repaired;

/** The severity, which is grey unless the incident is urgent. */
export function IncidentSeverity({ incident }: { incident: Incident }) {
  return <span class={isUrgent(incident) ? `badge capitalized severity-${incident.severity}` : "badge capitalized tone-unknown"}>{incident.severity}</span>;
}

export function IncidentState({ incident: { ended, acknowledged, silenced, recovering, resolution, ending } }: { incident: Incident }) {
  if (ending) return <Badge>{ending.replace(/^e/, "E")}</Badge>;
  if (ended) return resolution ? <Badge tone="good">Resolved</Badge> : <Badge>Ended</Badge>;
  return (
    <>
      {recovering && <Badge title="Its harm is over. It ends after its alerts, also those of error budgets.">Recovering</Badge>}
      {silenced && <Badge>Silenced until {formatTimeOrDate(silenced.until)}</Badge>}
      {acknowledged && <Badge tone="info">Acknowledged</Badge>}
      {!(recovering || silenced || acknowledged) && <Badge tone="bad">Firing</Badge>}
    </>
  );
}

/** Return how long the harm of an incident has lasted. A component that calls this renders again every minute. */
export function incidentDuration({ began, repaired }: Incident): string {
  void currentMinute.value;
  const minutes = Math.max(1, Math.round(((repaired ? Number(repaired) / 1e6 : Date.now()) - Number(began) / 1e6) / 60_000));
  const hours = Math.floor(minutes / 60);
  return hours >= 48 ? `${Math.floor(hours / 24)} d` : hours ? `${hours} h ${minutes % 60} min` : `${minutes} min`;
}

/** Return how long an incident has lasted, when its harm began, and when it fired. */
export function incidentTimes(incident: Incident): string {
  const { began, started, repaired } = incident;
  const fired = Number(started) - Number(began) >= MINUTE_NS ? ` · fired ${formatTime(started)}` : "";
  return `${repaired ? "Lasted" : "For"} ${incidentDuration(incident)} · began ${formatTime(began)}${fired}`;
}

/** Return the cause of an incident, unless it would only repeat the one service that its title names. */
export function informativeCause({ cause, services }: Incident): Cause | undefined {
  return cause && (cause.basis !== "alerts" || services.length > 1) ? cause : undefined;
}

export function causeLabel({ verdict }: Cause): string {
  return verdict === "likely" ? "Likely cause" : "Possible cause";
}

/** Return the evidence for a cause in one sentence. */
export function describeEvidence({ node, basis, began_here, failed_traces, text }: Cause): string {
  if (basis === "alerts") return `The other services with alerts call ${displayName(node)}.`;
  if (basis !== "failures" || !began_here) return formatSentence(text || node);
  return `${began_here} of ${failed_traces} failed traces began to fail at ${displayName(node)}.`;
}

export function alertName({ name, nodes, labels }: Alert): string {
  const subjects = nodes.length || !labels["check_name"] ? nodes : [labels["check_name"]];
  const unnamed = subjects.filter((node) => !`${name} `.includes(` of ${node} `));
  return unnamed.length ? `${name} of ${unnamed.join(", ")}` : name;
}

/** The first few alerts of a list in one line. Those with the same name are counted. */
export function AlertNames({ alerts }: { alerts: readonly Alert[] }) {
  const names = alerts.map(alertName);
  const shown = [...new Set(names)].slice(0, MAX_NAMES);
  const counts = shown.map((name) => names.filter((other) => other === name).length);
  const rest = names.filter((name) => !shown.includes(name)).length;
  return (
    <>
      <Names values={shown.map((name, index) => (counts[index] === 1 ? name : `${name} (${counts[index]})`))} />
      {rest > 0 && ` and ${rest} more`}
    </>
  );
}
