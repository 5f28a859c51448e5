import { ManualLink } from "../../components/manual-link";
import { displayName } from "../../format";

interface Props {
  services: readonly { service: string; environments: readonly string[] | null }[];
}

/** One quiet line if services run in several environments of this tenant. It opens to tell how to separate them. */
export function MixedEnvironments({ services }: Props) {
  const mixed = services.filter(({ environments }) => (environments?.length ?? 0) > 1);
  if (!mixed[0]) return null;
  const names = [...new Set(mixed.flatMap(({ environments }) => environments ?? []))].sort();
  return (
    <details class="notice mixed-environments">
      <summary>
        <bdi>{mixed.length > 1 ? `${mixed.length} services run` : `${displayName(mixed[0].service)} runs`}</bdi> in several environments:{" "}
        <bdi>{displayName(names.join(", "))}</bdi>
      </summary>
      <p>
        The map, charts and alerts mix their data. To give each environment a tenant of its own, start Spanhouse with{" "}
        <code>--tenant-attribute deployment.environment.name</code>. See{" "}
        <ManualLink to="docs/guides/sending-data.md#keep-environments-apart">Keep environments apart</ManualLink> in the manual.
      </p>
    </details>
  );
}
