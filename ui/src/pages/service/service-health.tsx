import { useQuery } from "../../api/query";
import type { ServiceHealth as Health } from "../../api/schemas";
import { Name } from "../../components/name";
import { ServiceLink } from "../../components/service-link";
import { StateLabel } from "../../components/state";
import { link } from "../../state/location";
import "./service-health.css";

/** The worst checks and dependencies are enough for an overview. */
const MAX_ITEMS = 6;

/** The present health of a service, its checks and what it depends on. Empty for an unknown service. */
export function ServiceHealth({ service }: { service: string }) {
  const path = `/api/v1/services/${encodeURIComponent(service)}/health`;
  const { data, error, isLoading } = useQuery<Health>(path, {}, { refetchOnUpdate: true });
  if (error) return error.status === 404 ? null : <p class="notice">The health is not known: {error.detail}</p>;
  if (!data || isLoading) return <div class="service-health loading" />;
  const { status, reasons, checks, dependencies } = data;
  return (
    <section class="service-health card" aria-label="Health">
      <p>
        <span class="quiet">Now</span>
        <span>
          <StateLabel state={status} /> {reasons.join(", ")}
        </span>
      </p>
      {checks.length > 0 && (
        <p>
          <span class="quiet">Checks</span>
          {checks.slice(0, MAX_ITEMS).map(({ name, state }) => (
            <span key={name}>
              <StateLabel state={state} />{" "}
              <a href={link("/checks", { check: name })}>
                <Name value={name} />
              </a>
            </span>
          ))}
          {checks.length > MAX_ITEMS && <a href={link("/checks", { search: service })}>All {checks.length}</a>}
        </p>
      )}
      {dependencies.length > 0 && (
        <p>
          <span class="quiet">Depends on</span>
          {dependencies.slice(0, MAX_ITEMS).map(({ name, type, status, reasons }) => (
            <span key={`${type} ${name}`}>
              <StateLabel state={status} /> {type === "service" ? <ServiceLink name={name} /> : <Name value={name} />}
              {status !== "unknown" && reasons[0] && <span class="quiet"> ({reasons[0]})</span>}
            </span>
          ))}
          {dependencies.length > MAX_ITEMS && <a href={link("/map", { service })}>All {dependencies.length}</a>}
        </p>
      )}
    </section>
  );
}
