import type { ComponentChildren } from "preact";

import { withLineBreaks } from "../../components/name";
import { displayName, plural } from "../../format";
import type { Incident } from "../alerts/types";
import { AcknowledgeButton } from "./actions";
import "./incidents.css";
import { IncidentSeverity, IncidentState, causeLabel, describeEvidence, incidentLink, incidentTimes, informativeCause, isUrgent } from "./text";
import { UnsilenceButton } from "./unsilence";

/** An incident with its cause and its main action. `children`: a small chart. */
export function IncidentRow({ incident, children }: { incident: Incident; children?: ComponentChildren }) {
  const cause = informativeCause(incident);
  return (
    <article class={`card incident-row ${isUrgent(incident) ? `severity-${incident.severity}` : "handled"}`} data-row>
      <div class="incident-text">
        <h2>
          <a href={incidentLink(incident.id)}>
            <bdi>{withLineBreaks(displayName(incident.title))}</bdi>
          </a>
        </h2>
        {cause && (
          <p>
            <span class="quiet">{causeLabel(cause)}:</span> <bdi>{describeEvidence(cause)}</bdi>
          </p>
        )}
        <p class="tools incident-facts">
          <IncidentSeverity incident={incident} />
          {!isUrgent(incident) && <IncidentState incident={incident} />}
          <span>
            {incidentTimes(incident)} · {plural(incident.alerts, "alert")}
          </span>
        </p>
      </div>
      {children}
      {!incident.ended && (incident.silenced ? <UnsilenceButton incident={incident} /> : <AcknowledgeButton incident={incident} />)}
    </article>
  );
}
