import { link } from "../state/location";
import { Name } from "./name";

/** The name of a service, linked to its page. */
export function ServiceLink({ name }: { name: string }) {
  return (
    <a href={link(`/services/${encodeURIComponent(name)}`)}>
      <Name value={name} />
    </a>
  );
}
