import { Sparkline } from "../../components/sparkline";
import { rangeSeconds } from "../../state/range";
import { useIncidentDetails } from "../alerts/requests";
import type { Alert, Incident, Rule } from "../alerts/types";
import { needsAttention } from "../incidents/text";
import { hostLink } from "../network/host-labels";
import { isSeriesOf, useAlertRules, useRuleValues } from "../rules/alert-rules";
import { valueFormat } from "../rules/words";

const POINTS = 60;
/** The query of a rule reads all its series, such as those of all hosts. */
const PAUSE_MS = 300_000;

/** What the first alert of an incident measures. An alert from another program has no rule, and so no chart. */
export function RuleTrend({ incident }: { incident: Incident }) {
  const alert = useIncidentDetails(incident.id).data?.alerts[0];
  const rule = useAlertRules(alert ? [alert] : [])?.[0];
  return alert && rule ? <Values {...{ incident, alert, rule }} /> : null;
}

function Values({ incident, alert, rule }: { incident: Incident; alert: Alert; rule: Rule }) {
  const { data } = useRuleValues(rule, { minPauseMs: PAUSE_MS, step: Math.ceil(rangeSeconds.value / POINTS) });
  const series = data?.series.find((line) => isSeriesOf(alert, line));
  if (!series) return null;
  const tone = !needsAttention(incident) ? "unknown" : alert.severity === "warning" ? "warning" : "bad";
  const host = hostLink(alert);
  const measure = rule.condition === rule.query ? rule.title : rule.condition;
  return (
    <div class="incident-trend">
      <Sparkline values={series.values} format={valueFormat(rule.unit)} width={160} height={44} tone={tone} />
      <small class="quiet" title={measure}>
        <bdi>{measure}</bdi>
      </small>
      {host && (
        <small>
          <a href={host}>Open host</a>
        </small>
      )}
    </div>
  );
}
