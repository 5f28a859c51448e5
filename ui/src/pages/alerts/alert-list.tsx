import { useState } from "preact/hooks";

import { Name } from "../../components/name";
import { SeverityBadge } from "../../components/severity";
import { formatTime } from "../../format";
import { link } from "../../state/location";
import { SilenceForm, WriteButton, useForm } from "./forms";
import { labelMatchers } from "./matchers";
import { LinkedText, formatValue } from "./text";
import type { Alert } from "./types";

const FIRST_ALERTS = 10;

/** Alerts with their labels and annotations. Long lists show the rest on request. */
export function AlertList({ alerts }: { alerts: readonly Alert[] }) {
  const [showsAll, setShowsAll] = useState(false);
  return (
    <>
      <ul class="alert-items">
        {(showsAll ? alerts : alerts.slice(0, FIRST_ALERTS)).map((alert) => (
          <AlertItem key={alert.fingerprint} alert={alert} />
        ))}
      </ul>
      {alerts.length > FIRST_ALERTS && (
        <button type="button" onClick={() => setShowsAll(!showsAll)}>
          {showsAll ? "Show fewer" : `Show all ${alerts.length} alerts`}
        </button>
      )}
    </>
  );
}

function AlertItem({ alert }: { alert: Alert }) {
  const [form, open, close] = useForm<"silence">();
  const { alertname: _name, severity: _severity, ...labels } = alert.labels;
  const { trace_id: traceId, ...annotations } = alert.annotations;
  const isAcknowledged = alert.state === "acknowledged";
  const facts = [
    `${isAcknowledged ? "firing" : alert.state} since ${formatTime(alert.ended ?? alert.fired ?? alert.started)}`,
    isAcknowledged && "acknowledged",
    alert.value !== null && `value ${formatValue(alert.value)}`,
    alert.flapping && "flapping",
    alert.silenced_by.length && "silenced",
    alert.inhibited_by.length && "inhibited by another alert",
    alert.muted_by.length && `in maintenance (${alert.muted_by.join(", ")})`,
  ];
  const source: [string, string][] = !alert.group && alert.generator_url ? [["source", alert.generator_url]] : [];
  return (
    <li>
      <div class="alert-line" data-row>
        <SeverityBadge severity={alert.severity} />
        <strong>
          {alert.group ? (
            <a href={link("/alerts", { view: "rules", search: alert.name })}>
              <Name value={alert.name} />
            </a>
          ) : (
            <Name value={alert.name} />
          )}
        </strong>
        <span class="quiet grows">{facts.filter(Boolean).join(", ")}</span>
        {labels["check_name"] && <a href={link("/checks", { check: labels["check_name"] })}>Open check</a>}
        {traceId && <a href={link(`/traces/${encodeURIComponent(traceId)}`)}>Open trace</a>}
        {alert.state !== "resolved" && (
          <WriteButton label={`Silence alert ${alert.name}`} onClick={open("silence")}>
            Silence alert
          </WriteButton>
        )}
      </div>
      <code>{labelMatchers(labels)}</code>
      {[...Object.entries(annotations), ...source].map(([name, text]) => (
        <p key={name}>
          {name !== "summary" && <bdi class="quiet">{name}: </bdi>}
          <LinkedText value={text} />
        </p>
      ))}
      {form && <SilenceForm matchers={labelMatchers(alert.labels)} close={close} />}
    </li>
  );
}
