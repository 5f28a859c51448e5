import { releaseName } from "../../api/releases";
import { Age } from "../../components/age";
import { Card } from "../../components/card";
import { Name } from "../../components/name";
import { stateTone } from "../../components/state";
import { displayName, formatPercent, formatTime } from "../../format";
import { link } from "../../state/location";
import { incidentPath } from "../alerts/requests";
import type { Alert, Cause, Incident } from "../alerts/types";
import { formatSentence } from "../explain/sentence";
import { SummaryLines } from "../explain/summary-lines";
import { change, report } from "../incidents/actions";
import { causeLabel, describeEvidence, informativeCause } from "../incidents/text";
import { WriteButton } from "../incidents/write-button";
import { viewLink } from "../service/views";
import { type Examples, MAX_SERVICES, anyOf, exampleLink, hasFailedJob } from "./examples";
import { minutesBefore } from "./period";

interface Props {
  incident: Incident;
  alerts: readonly Alert[];
  examples: Examples | undefined;
}

/** The cause in a sentence, how certain and how old it is, and the next steps. */
export function CauseCard({ incident, alerts, examples }: Props) {
  if (!incident.services.length) return null;
  const cause = informativeCause(incident);
  const isUrgent = incident.severity === "critical" || incident.severity === "error";
  const state = !cause || incident.repaired ? "unknown" : isUrgent ? "critical" : "warning";
  return (
    <section aria-label="Cause">
      <Card tone={stateTone(state)} class="cause-card">
        {cause && <strong class="cause-label">{causeLabel(cause)}</strong>}
        <p class="cause-statement">
          <bdi>{cause ? describeCause(cause, examples) : describeAbsence(incident, alerts, examples)}</bdi>
        </p>
        {cause && <SummaryLines lines={cause.lines} near={incident.started} />}
        {incident.cause && <Circumstances cause={incident.cause} />}
        <div class="tools">
          <NextSteps incident={incident} alerts={alerts} examples={examples} />
          <Analysis incident={incident} />
        </div>
      </Card>
    </section>
  );
}

function describeCause(cause: Cause, examples: Examples | undefined): string {
  if (cause.headline && cause.basis !== "failures") return formatSentence(cause.headline);
  const error = examples?.errors[0];
  if (cause.basis !== "failures" || !error?.type || error.service !== cause.node) return describeEvidence(cause);
  return `${displayName(cause.node)} fails with ${displayName(error.type)}. ${describeEvidence(cause)}`;
}

function describeAbsence({ analysis }: Incident, alerts: readonly Alert[], examples: Examples | undefined): string {
  const error = examples?.errors[0]?.type;
  if (error && hasFailedJob(alerts)) return `The job has failed with ${displayName(error)}.`;
  // What is silent has no traces that could show a change.
  const silence = alerts.find(({ labels }) => labels.type === "peer-down")?.annotations.description;
  if (silence) return silence;
  if (analysis.pending) return "Searching the traces for the cause…";
  return analysis.failure ? "The cause is not known yet." : "The traces show no change, or there are too few earlier ones to compare.";
}

/** What was new before the incident, and the other candidates. */
function Circumstances({ cause: { changes, new_edges, candidates } }: { cause: Cause }) {
  const facts = [
    ...changes.map((release) => [<Name value={releaseName(release)} />, ` was released at ${formatTime(release.since)}.`]),
    ...new_edges.map(({ client, server }) => [<Name value={client} />, " began to call ", <Name value={server} />, "."]),
  ];
  const shares = candidates.map(({ node, share }) => `${displayName(node)} ${formatPercent(share)}`);
  if (shares.length > 1) facts.push([<bdi>Candidates: {shares.join(", ")}.</bdi>]);
  return facts.length ? <p>{facts.map((fact) => [fact, " "])}</p> : null;
}

function NextSteps({ incident, alerts, examples }: Props) {
  const { cause, started, ended } = incident;
  const services = (cause && incident.services.includes(cause.node) ? [cause.node] : incident.services).slice(0, MAX_SERVICES);
  const [trace, error, release] = [examples?.traces[0], examples?.errors[0], cause?.changes[0]];
  const measure = cause?.basis === "failures" ? "errors" : "";
  const workload = alerts.find(({ labels }) => labels.k8s_namespace_name && services.includes(labels.service ?? ""))?.labels.service;
  const steps = {
    "View pods": workload && viewLink(workload, "instances"),
    "Open example trace": trace && exampleLink(trace),
    "View error": error && link(`/errors/${error.id}`),
    "View logs": link("/logs", { q: anyOf("service", services), range: "", from: minutesBefore(started, 5), to: ended ?? "" }),
    "Compare versions": release && link(`/services/${encodeURIComponent(release.service)}`, { view: "releases", measure }),
    Explain: cause?.comparison && explanationLink(cause.comparison),
  };
  return Object.entries(steps).map(
    ([title, href]) =>
      href && (
        <a key={title} class="button" href={href}>
          {title}
        </a>
      ),
  );
}

function explanationLink({ service, ...ranges }: NonNullable<Cause["comparison"]>): string {
  const services = service.map((name) => `&service=${encodeURIComponent(name)}`);
  return link("/explain", { ...ranges, range: "" }) + services.join("");
}

/** When the cause was determined, and how the search for it goes on. */
function Analysis({ incident: { id, analysis, cause, ended } }: { incident: Incident }) {
  const analyze = async () =>
    report(await change("POST", `${incidentPath(id)}/analyze`), "Analysis requested", "The analysis was not started");
  const analyzed = cause && cause.basis !== "alerts" ? cause.determined : analysis.succeeded;
  const facts = [
    analysis.failure && `The last analysis ${analysis.failure}.`,
    analysis.pending ? "Analyzing…" : analysis.retry && `Next attempt at ${formatTime(analysis.retry)}.`,
  ];
  return (
    <span class="tools cause-analysis">
      <span>
        {analyzed && (
          <>
            Analyzed <Age since={analyzed} />.{" "}
          </>
        )}
        <span aria-live="polite">{facts.filter(Boolean).join(" ")}</span>
      </span>
      {!ended && <WriteButton onClick={() => void analyze()}>Analyze again</WriteButton>}
    </span>
  );
}
