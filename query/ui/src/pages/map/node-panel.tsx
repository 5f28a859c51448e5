import type { MapEdge, MapNode } from "../../api/types";
import { formatCount, formatPercent } from "../../format";
import { Name } from "../../components/name";
import { Rate } from "../../components/rate";
import { NodeAlertLink } from "../../components/severity";
import { link, parameter, setParameters } from "../../state/location";
import { LatencyTable } from "./latency-table";
import { SelectButton } from "./map-tables";
import { clientId, edgeId, nodeId, serverId } from "./graph";
import { NODE_TYPE_NAMES } from "./descriptions";

/** Details of a node, with its callers and callees. */
export function NodePanel({ node, edges }: { node: MapNode; edges: readonly MapEdge[] }) {
  const id = nodeId(node);
  const isService = node.type === "service" && !parameter("group_by");
  return (
    <>
      <h2>
        <Name value={node.name} />
      </h2>
      <p class="links">
        {parameter("group_by") && node.type === "service" ? "group of services" : NODE_TYPE_NAMES[node.type]}
        <NodeAlertLink name={node.name} />
        <button type="button" onClick={() => setParameters({ service: node.name, depth: "", all: "" })}>
          Show only its neighbours
        </button>
        {isService && <a href={link(`/services/${encodeURIComponent(node.name)}`)}>operations</a>}
        {isService && <a href={link("/traces", { q: `service = ${JSON.stringify(node.name)}` })}>traces</a>}
      </p>
      <dl>
        <dt>{node.type === "service" ? "Requests" : "Incoming calls"}</dt>
        <dd>{formatCount(node.requests)}</dd>
        <dt>Failed</dt>
        <dd class={node.errors ? "bad" : ""}>
          {formatCount(node.errors)}, {formatPercent(node.errors / Math.max(1, node.requests))}
        </dd>
        {node.unmatched > 0 && (
          <>
            <dt>From callers without spans</dt>
            <dd>{formatCount(node.unmatched)}</dd>
          </>
        )}
      </dl>
      <LatencyTable columns={[{ name: "duration", latency: node.latency_ns }]} />
      <CallList title="Called by" edges={edges.filter((edge) => serverId(edge) === id)} name={(edge) => edge.client} />
      <CallList title="Calls" edges={edges.filter((edge) => clientId(edge) === id)} name={(edge) => edge.server} />
    </>
  );
}

interface CallListProps {
  title: string;
  edges: readonly MapEdge[];
  name: (edge: MapEdge) => string;
}

function CallList({ title, edges, name }: CallListProps) {
  if (!edges.length) return null;
  return (
    <>
      <h3>{title}</h3>
      <ul class="calls">
        {edges
          .toSorted((first, second) => second.calls - first.calls)
          .map((edge) => (
            <li key={edgeId(edge)}>
              <SelectButton id={edgeId(edge)} name={name(edge)} /> <Rate value={edge} />
              {edge.errors > 0 && <span class="bad">, {formatPercent(edge.error_ratio)} failed on either side</span>}
            </li>
          ))}
      </ul>
    </>
  );
}
