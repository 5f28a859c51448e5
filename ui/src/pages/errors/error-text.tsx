import type { ErrorCause, ErrorGroup } from "../../api/schemas";
import { Badge } from "../../components/badge";
import { Name } from "../../components/name";
import { link } from "../../state/location";
import { splitMessage } from "./error-groups";

/** The message of a group, with dimmed placeholders for the parts that vary. A long one is shortened to its reason. */
export function ErrorMessage({ group }: { group: Pick<ErrorGroup, "message" | "example" | "summary"> }) {
  if (group.summary !== group.example) return <Name value={group.summary} />;
  return <bdi>{splitMessage(group).map((part, index) => (index % 2 ? <span class="quiet">{part}</span> : part))}</bdi>;
}

export function CauseLink({ cause: { id, type, service } }: { cause: ErrorCause }) {
  return (
    <a href={link(`/errors/${id}`)}>
      <Name value={type || "Exception"} /> in <Name value={service} />
    </a>
  );
}

export function ErrorStateBadge({ group }: { group: Pick<ErrorGroup, "state" | "is_regression"> }) {
  if (group.is_regression) return <Badge tone="bad">Regression</Badge>;
  if (group.state === "resolved") return <Badge tone="good">Resolved</Badge>;
  return group.state === "muted" ? <Badge>Muted</Badge> : <Badge tone="warning">Open</Badge>;
}
