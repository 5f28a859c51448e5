import type { MapEdge } from "../../api/types";
import { formatCount, formatPercent } from "../../format";
import { Rate } from "../../components/rate";
import { link, parameter } from "../../state/location";
import { waitName } from "./descriptions";
import { EdgeCharts } from "./edge-charts";
import { LatencyTable } from "./latency-table";
import { SelectButton } from "./map-tables";
import { PeerLink } from "./peer-link";
import { clientId, serverId } from "./graph";

/** Details of the calls between two nodes. */
export function EdgePanel({ edge }: { edge: MapEdge }) {
  return (
    <>
      <h2>
        <SelectButton id={clientId(edge)} name={edge.client} /> →{" "}
        <SelectButton id={serverId(edge)} name={edge.server} />
      </h2>
      <p class="links">
        <PeerLink name={edge.client} type={edge.client_type} />
        <PeerLink name={edge.server} type={edge.server_type} />
      </p>
      <dl>
        <dt>Calls</dt>
        <dd>
          {formatCount(edge.calls)}, <Rate value={edge} />
        </dd>
        <dt>Failed on either side</dt>
        <dd class={edge.errors ? "bad" : ""}>
          {formatCount(edge.errors)} ({formatPercent(edge.error_ratio)})
        </dd>
        <dt>Retries</dt>
        <dd>{formatCount(edge.retries)}</dd>
        {edge.unmatched > 0 && (
          <>
            <dt>Reported only by the caller</dt>
            <dd>{formatCount(edge.unmatched)}</dd>
          </>
        )}
      </dl>
      <LatencyTable
        columns={[
          { name: "caller", latency: edge.client_ns },
          { name: "callee", latency: edge.server_ns },
          { name: waitName(edge).toLowerCase(), latency: edge.gap_ns },
        ]}
      />
      <Exemplars edge={edge} />
      {parameter("group_by") ? (
        <p class="notice">Charts are available only for single services, not for groups.</p>
      ) : (
        <>
          {parameter("q") && <p class="notice">The charts include all traces, not only those that match the filter.</p>}
          <EdgeCharts edge={edge} />
        </>
      )}
    </>
  );
}

/** Links to example traces: the slowest, a typical and a failed one. */
function Exemplars({ edge: { exemplars, errors } }: { edge: MapEdge }) {
  const names = ["slowest", errors && exemplars.length === 2 ? "another" : "typical", "failed"];
  return (
    <p class="exemplars">
      Traces:{" "}
      {exemplars.map((trace, index) => (
        <a key={trace} href={link(`/traces/${trace}`)}>
          {names[index]}
        </a>
      ))}
    </p>
  );
}
