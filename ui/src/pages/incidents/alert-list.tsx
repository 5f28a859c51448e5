import { useState } from "preact/hooks";

import { Name } from "../../components/name";
import { formatTime } from "../../format";
import { link } from "../../state/location";
import { labelMatchers } from "../alerts/matchers";
import { LinkedText, formatValue } from "../alerts/text";
import type { Alert } from "../alerts/types";
import { hostLink } from "../network/host-labels";
import { acceptLevel, retireServices } from "./actions";
import "./incidents.css";
import { SilenceButton } from "./silence-button";
import { alertName, incidentLink } from "./text";
import { WriteButton } from "./write-button";

const FIRST_ALERTS = 10;

/** Alerts as one sentence each. Long lists show the rest on request. `incident`: the one in which they have fired. */
export function AlertList({ alerts, incident }: { alerts: readonly Alert[]; incident?: string }) {
  const [showsAll, setShowsAll] = useState(false);
  return (
    <ul class="entries">
      {(showsAll ? alerts : alerts.slice(0, FIRST_ALERTS)).map((alert) => (
        <AlertItem key={`${alert.fingerprint} ${alert.started}`} alert={alert} hasMoved={!!incident && alert.incident !== incident} />
      ))}
      {alerts.length > FIRST_ALERTS && (
        <li>
          <button type="button" onClick={() => setShowsAll(!showsAll)}>
            {showsAll ? "Show fewer" : `Show all ${alerts.length} alerts`}
          </button>
        </li>
      )}
    </ul>
  );
}

function AlertItem({ alert, hasMoved }: { alert: Alert; hasMoved: boolean }) {
  const { summary, trace_id: traceId } = alert.annotations;
  const check = alert.labels["check_name"];
  const host = hostLink(alert);
  const isAcknowledged = alert.state === "acknowledged";
  const isCalm = hasMoved || alert.state !== "firing" || alert.silenced_by.length > 0;
  const facts = [
    `${isAcknowledged ? "firing" : alert.state} ${alert.ended ? "at" : "since"} ${formatTime(alert.ended ?? alert.fired ?? alert.started)}`,
    alert.ending,
    isAcknowledged && "acknowledged",
    alert.flapping && "flapping",
    alert.silenced_by.length && "silenced",
    alert.inhibited_by.length && "inhibited by another alert",
    alert.muted_by.length && `in maintenance (${alert.muted_by.join(", ")})`,
  ];
  return (
    <li>
      <p>
        <LinkedText value={summary?.trim() || alertName(alert)} />
      </p>
      <p class="tools incident-facts">
        <span class={`badge capitalized ${isCalm ? "tone-unknown" : `severity-${alert.severity}`}`}>{alert.severity}</span>
        {hasMoved && alert.incident ? <a href={incidentLink(alert.incident)}>Moved to another incident</a> : facts.filter(Boolean).join(", ")}
        {check && <a href={link("/checks", { check })}>Open check</a>}
        {host && <a href={host}>Open host</a>}
        {traceId && <a href={link(`/traces/${encodeURIComponent(traceId)}`)}>Open trace</a>}
      </p>
      <details>
        <summary>Details</summary>
        <AlertDetails alert={alert} />
      </details>
    </li>
  );
}

function AlertDetails({ alert }: { alert: Alert }) {
  const { alertname: _name, severity: _severity, ...labels } = alert.labels;
  const { summary: _summary, trace_id: _traceId, description, ...annotations } = alert.annotations;
  const rows = [
    ...(alert.value === null ? [] : [["value", formatValue(alert.value)] as const]),
    ...Object.entries(labels),
    ...Object.entries(annotations),
    ...(!alert.group && alert.generator_url ? [["source", alert.generator_url] as const] : []),
  ];
  const name = <Name value={alert.name} />;
  return (
    <>
      {description && (
        <p>
          <LinkedText value={description} />
        </p>
      )}
      <dl>
        <dt>rule</dt>
        <dd>{alert.group ? <a href={link("/rules", { search: alert.name })}>{name}</a> : name}</dd>
        {rows.map(([key, value]) => (
          <>
            <dt>
              <Name value={key} />
            </dt>
            <dd>
              <LinkedText value={value} />
            </dd>
          </>
        ))}
      </dl>
      {alert.state !== "resolved" && <SilenceButton matchers={labelMatchers(alert.labels)}>Silence alert</SilenceButton>}{" "}
      {alert.retirable && <WriteButton onClick={() => void retireServices([alert])}>Mark as retired</WriteButton>}
      {alert.acceptable && !alert.retirable && (
        <WriteButton onClick={() => void acceptLevel(`/api/v1/alerts/${alert.fingerprint}`)}>Accept as usual</WriteButton>
      )}
    </>
  );
}
