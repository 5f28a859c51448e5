import { Name } from "../../components/name";
import { serviceColours } from "../../components/service-colour";
import { displayName } from "../../format";

const coloursByTrace = new WeakMap<readonly string[], string[]>();

/** Return the colour of one of the services of a trace. */
export function colourInTrace(services: readonly string[], service: number): string {
  if (!coloursByTrace.has(services)) coloursByTrace.set(services, serviceColours(services));
  return coloursByTrace.get(services)![service] ?? "var(--quiet)";
}

/** The name of a service with its colour. */
export function ServiceName({ trace, service }: { trace: { services: readonly string[] }; service: number }) {
  const name = trace.services[service] ?? "";
  return (
    <span class="service">
      <i title={displayName(name)} style={{ background: colourInTrace(trace.services, service) }} />
      <Name value={name} />
    </span>
  );
}
