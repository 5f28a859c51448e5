import { useMemo } from "preact/hooks";

import { alertSummary } from "../../api/alert-summary";
import { useQuery } from "../../api/query";
import { useReleases } from "../../api/releases";
import type { AlertsAnswer } from "../../api/schemas";
import type { LatencyOverTime } from "../../api/types";
import type { Marker } from "../../components/chart-series";
import { Name } from "../../components/name";
import { RedCharts } from "../../components/red-charts";
import { SeverityBadge } from "../../components/severity";
import { formatTime } from "../../format";
import { link } from "../../state/location";
import { range, rangeSeconds } from "../../state/range";
import { useAlertQuery } from "../alerts/requests";
import type { Alert } from "../alerts/types";
import "./service-charts.css";
import { MAX_SPAN_SECONDS, ServiceComparison } from "./service-comparison";
import { ServiceExceptions } from "./service-exceptions";

const MAX_MARKERS = 100;
const MAX_LISTED = 5;

interface Props {
  service: string;
  /** The operations to show, or none for all. Undefined until they are known. */
  operations: readonly string[] | undefined;
}

/** Request rate, errors and latency of a service, with marks for its releases and the alerts that fired. */
export function ServiceCharts({ service, operations }: Props) {
  const query = useQuery<LatencyOverTime>(operations ? "/api/v1/latency" : "", {
    ...range.value,
    service,
    operations,
    group_by: "operation",
  });
  const { data, isLoading } = useAlertQuery<AlertsAnswer>(
    alertSummary.value ? "/api/v1/alerts" : "",
    { ...range.value, node: service, limit: MAX_MARKERS },
  );
  const alerts = isLoading ? undefined : data?.alerts;
  const fired = useMemo(() => alerts?.filter((alert) => alert.fired) ?? [], [alerts]);
  // The most severe alerts that still fire come first, and must be drawn last.
  const markers = useMemo(() => fired.map(toMarker).reverse(), [fired]);
  const { releases, versions } = useReleases([service]);
  const series = query.data?.series ?? [];
  const hasErrors = series.some(({ points }) => points.some((point) => point.errors > 0));
  return (
    <>
      {operations && operations.length > 0 && <h2>The {operations.length} worst operations</h2>}
      <RedCharts {...{ query, markers, releases }} selection={{ service, group_by: "operation" }} />
      {fired.length > 0 && (
        <ul class="legend-names" aria-label="Alerts in this time range">
          {fired.slice(0, MAX_LISTED).map((alert) => (
            <AlertLink alert={alert} />
          ))}
          {fired.length > MAX_LISTED && (
            <li>
              <a href={link("/alerts", { node: service })}>All incidents</a>
            </li>
          )}
        </ul>
      )}
      {hasErrors && rangeSeconds.value <= MAX_SPAN_SECONDS && <ServiceExceptions key={service} service={service} />}
      {query.data && series.length > 0 && versions && (
        <ServiceComparison
          service={service}
          step_ns={query.data.step_ns}
          hasVersions={versions.length > 1}
          markers={markers}
          releases={releases}
        />
      )}
    </>
  );
}

function AlertLink({ alert: { name, severity, incident, started, fired, ended } }: { alert: Alert }) {
  const start = formatTime(fired ?? started);
  return (
    <li>
      <SeverityBadge severity={severity} />
      <a href={link("/alerts", { incident: incident ?? "" })}>
        <Name value={name} />
      </a>
      <span class="quiet">{ended ? `${start} to ${formatTime(ended)}` : `since ${start}`}</span>
    </li>
  );
}

function toMarker({ name, severity, fired, ended }: Alert): Marker {
  return { name, severity, from: Number(fired) / 1e9, to: ended ? Number(ended) / 1e9 : Number.MAX_SAFE_INTEGER };
}
