import { Card } from "../../components/card";
import { lazy } from "../../components/lazy";
import { formatTime } from "../../format";
import type { Incident } from "../alerts/types";
import { causeLabel, informativeCause } from "../incidents/text";
import { incidentNodes, minutesBefore } from "./period";

const EmbeddedMap = lazy(async () => (await import("../map/embedded-map")).EmbeddedMap);

/** The part of the service map that an incident affects: as it is now, or as it was during the harm. */
export function IncidentMap({ incident }: { incident: Incident }) {
  const { began, repaired } = incident;
  const [names, cause] = [incidentNodes(incident), informativeCause(incident)];
  if (!names.length) return null;
  const period = repaired ? `${formatTime(began)} – ${formatTime(repaired)}` : "Last 5 minutes";
  return (
    <Card title="Map" class="incident-map" actions={<small class="quiet">{period}</small>}>
      <EmbeddedMap
        label="Affected part of the map"
        range={repaired ? { from: began, to: minutesBefore(repaired, -1) } : { from: "now-5m" }}
        around={names}
        {...(cause && { cause: cause.node, causeLabel: causeLabel(cause) })}
        dimsHealthy
      />
    </Card>
  );
}
