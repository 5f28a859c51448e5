import { Name } from "../../components/name";
import { serviceColour } from "../../components/service-colour";

/** The name of a service with its colour. */
export function ServiceName({ trace, service }: { trace: { services: readonly string[] }; service: number }) {
  const name = trace.services[service] ?? "";
  return (
    <span class="service">
      <i style={{ background: serviceColour(name) }} />
      <Name value={name} />
    </span>
  );
}
