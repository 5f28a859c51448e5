import { useMemo } from "preact/hooks";

import { usePresent } from "../../api/query";
import { Chart } from "../../components/chart";
import { promqlPanel } from "../../components/chart-menu";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { StateLabel } from "../../components/state";
import { stepCoverage } from "../../components/time-series";
import { formatExactPercent, formatTime } from "../../format";
import { linkHere } from "../../state/location";
import { AgentState } from "./agent-state";
import { describeForecast, historyLink, isSoon } from "./forecast";
import { Guests } from "./guests";
import { RemoveNode } from "./remove-node";
import { type NodeDetails, RESOURCES } from "./types";

const MINUTE_NS = 60e9;
/** A new host has only one or two points, which are too few for an axis. */
const MIN_MINUTES = 10;

/** A host with the reasons for its health, its last hour and its watchers. */
export function NodePanel({ id }: { id: string }) {
  const query = usePresent<NodeDetails>(`/api/v1/nodes/${encodeURIComponent(id)}`);
  return <QueryContent query={query}>{(node) => <Details node={node} />}</QueryContent>;
}

function Details({ node }: { node: NodeDetails }) {
  const facts = {
    Location: node.location,
    Region: node.region,
    Zone: node.zone,
    Address: node.address,
    System: node.os,
    "Agent version": node.version,
    Capabilities: node.capabilities.join(", "),
    "Agent ID": node.id,
    Collector: node.collector,
    "Last report": formatTime(node.last_report),
  };
  return (
    <>
      <h2>
        <Name value={node.name} />
      </h2>
      <p>
        <StateLabel state={node.status} /> <span class="quiet">{node.reasons.join(", ")}</span>
      </p>
      {node.forecasts.map((forecast) => (
        <p class={isSoon(forecast) ? "bad" : "quiet"}>
          {describeForecast(forecast)}. <a href={historyLink(node.id, forecast)}>Show the growth</a>
        </p>
      ))}
      <RemoveNode node={node} />
      <dl>{Object.entries(facts).map(([term, text]) => text && [<dt>{term}</dt>, <dd>{text}</dd>])}</dl>
      {node.history.length > 0 && <UsageChart id={node.id} name={node.name} history={node.history} />}
      <AgentState key={`agent ${node.id}`} id={node.id} />
      <Guests key={node.id} id={node.id} />
      <h3>Watchers</h3>
      <ul class="state-items" aria-label="Watchers">
        {node.watchers.map(({ id, name, location, reachable, at }) => (
          <li key={id}>
            <div>
              <a href={linkHere({ node: id })}>
                <Name value={name} />
              </a>
              <p class="quiet">
                <Name value={location} />, {formatTime(at)}
              </p>
            </div>
            <StateLabel state={reachable === null ? "unknown" : reachable ? "reachable" : "unreachable"} />
          </li>
        ))}
      </ul>
      {node.watchers.length === 0 && (
        <p class="notice">
          No other agent checks this host at present. With <code>peers</code> in the checks file, agents watch one another.
        </p>
      )}
    </>
  );
}

function UsageChart({ id, name, history }: Pick<NodeDetails, "id" | "name" | "history">) {
  const lines = useMemo(() => {
    // Minutes without points are gaps in the lines.
    const byMinute = new Map(history.map((usage) => [Math.round(Number(usage.at) / MINUTE_NS), usage]));
    const last = Math.max(...byMinute.keys());
    const first = Math.min(last - MIN_MINUTES, ...byMinute.keys());
    const minutes = Array.from({ length: last - first + 1 }, (_, index) => first + index);
    const times = minutes.map((minute) => minute * 60);
    return {
      times,
      coverage: stepCoverage(times, MINUTE_NS),
      series: RESOURCES.map(([key, name]) => ({ name, values: minutes.map((at) => byMinute.get(at)?.[key] ?? null) })),
    };
  }, [history]);
  const usage = (resource: string) => `max by (host) (system_${resource}_utilization_ratio{instance=${JSON.stringify(id)}})`;
  const queries = { CPU: usage("cpu"), Memory: usage("memory"), Disk: usage("filesystem") };
  const panel = promqlPanel(`Usage of ${name}`, "ratio", queries);
  return <Chart title="Usage in the last hour" format={formatExactPercent} panel={panel} {...lines} />;
}
