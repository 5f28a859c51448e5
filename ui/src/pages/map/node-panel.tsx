import type { MapEdge, MapNode } from "../../api/types";
import { formatCount, formatDuration, formatPercent } from "../../format";
import { Name } from "../../components/name";
import { Rate } from "../../components/rate";
import { NodeAlertLink } from "../../components/severity";
import { link, parameter, setParameters } from "../../state/location";
import { LatencyTable } from "./latency-table";
import { PeerLink } from "./peer-link";
import { SelectButton } from "./map-tables";
import { clientId, edgeId, nodeId, serverId } from "./graph";
import { NODE_TYPE_NAMES } from "./descriptions";

/** Details of a node, with its callers and callees. */
export function NodePanel({ node, edges }: { node: MapNode; edges: readonly MapEdge[] }) {
  const id = nodeId(node);
  const isService = node.type === "service" && !parameter("group_by");
  const outgoing = edges.filter((edge) => clientId(edge) === id);
  const waits = node.type === "messaging" ? outgoing.flatMap((edge) => edge.gap_ns.p95 ?? []) : [];
  return (
    <>
      <h2>
        <Name value={node.name} />
      </h2>
      <p class="links">
        {parameter("group_by") && node.type === "service" ? "group of services" : NODE_TYPE_NAMES[node.type]}
        <NodeAlertLink name={node.name} />
        <button type="button" onClick={() => setParameters({ service: node.name, depth: "", all: "" })}>
          Dependencies
        </button>
        {isService && <a href={link(`/services/${encodeURIComponent(node.name)}`)}>Operations</a>}
        {isService && <a href={link("/traces", { q: `service = ${JSON.stringify(node.name)}` })}>Traces</a>}
        <PeerLink name={node.name} type={node.type} />
      </p>
      <dl>
        {waits.length > 0 && (
          <>
            <dt>Queue wait, p95</dt>
            <dd>
              {formatDuration(Math.max(...waits))}
              {waits.length > 1 && " for the slowest consumer"}
            </dd>
          </>
        )}
        <dt>{node.type === "service" ? "Requests" : "Incoming calls"}</dt>
        <dd>{formatCount(node.requests)}</dd>
        <dt>Failed</dt>
        <dd class={node.errors ? "bad" : ""}>
          {formatCount(node.errors)} ({formatPercent(node.errors / Math.max(1, node.requests))})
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
      <CallList title="Calls" edges={outgoing} name={(edge) => edge.server} />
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
              {edge.connection === "messaging" && edge.gap_ns.n > 0 && `, wait p95 ${formatDuration(edge.gap_ns.p95)}`}
              {edge.errors > 0 && <span class="bad">, {formatPercent(edge.error_ratio)} failed on either side</span>}
            </li>
          ))}
      </ul>
    </>
  );
}
