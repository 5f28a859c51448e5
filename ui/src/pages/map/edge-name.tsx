import type { MapEdge } from "../../api/types";
import { displayName } from "../../format";
import { edgeName } from "./descriptions";

export function EdgeName({ edge }: { edge: MapEdge }) {
  return (
    <span title={edgeName(edge)}>
      <bdi>{displayName(edge.client)}</bdi> → <bdi>{displayName(edge.server)}</bdi>
    </span>
  );
}
