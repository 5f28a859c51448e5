import { SEVERITIES, alertSummary } from "../../api/alert-summary";
import type { IncidentsAnswer } from "../../api/schemas";
import { SeverityBadge } from "../../components/severity";
import { PageState } from "../../shell/slots";
import { link } from "../../state/location";
import { isLive } from "../../state/range";
import { useAlertQuery } from "../alerts/requests";

/** A link in the header to the most severe incident whose harm lasts, and that nobody has silenced. */
export function OpenIncident() {
  const hasIncidents = isLive.value && Object.values(alertSummary.value?.incidents ?? {}).some(Boolean);
  const incidents = useAlertQuery<IncidentsAnswer>(hasIncidents ? "/api/v1/incidents" : "").data?.incidents ?? [];
  const [worst] = incidents
    .filter(({ repaired, silenced }) => !repaired && !silenced)
    .sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
  if (!hasIncidents || !worst) return null;
  return (
    <PageState>
      <a class="map-incident" href={link(`/incidents/${worst.id}`)}>
        <SeverityBadge severity={worst.severity} />
        <span>{worst.title}</span>
      </a>
    </PageState>
  );
}
