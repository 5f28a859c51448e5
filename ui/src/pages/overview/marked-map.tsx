import { useMemo } from "preact/hooks";

import { alertSummary, nodeSeverity } from "../../api/alert-summary";
import { useQuery } from "../../api/query";
import type { ServiceMap } from "../../api/types";
import { Placeholder } from "../../components/placeholder";
import { QueryContent } from "../../components/query-content";
import { range } from "../../state/range";
import { type Graph, withProblems } from "../map/graph";
import { selectFitting } from "../map/overview";
import { StaticMap } from "../map/static-map";
import type { MapSlowdowns } from "../map/types";
import { withMarks } from "../map/use-problems";
import type { MarkedService } from "../services/marked-services";
import { hasChanged } from "../services/marks";

const PAUSE_MS = 120_000;
/** Up to so many services, the map is loaded again for each new one. A larger system may have new ones all the time. */
const MAX_FOLLOWED_SERVICES = 20;

/** The map, or its troubled part. Its calls are loaded rarely, but its services follow their list. */
export function MarkedMap({ services }: { services: readonly MarkedService[] }) {
  const revision = String(Math.min(services.length, MAX_FOLLOWED_SERVICES));
  const query = useQuery<ServiceMap>("/api/v1/service-map", range.value, { minPauseMs: PAUSE_MS, revision });
  return (
    <QueryContent query={query} placeholder={<Placeholder />} showsWarnings={false}>
      {(map) => <Drawing {...{ map, services }} />}
    </QueryContent>
  );
}

function Drawing({ map, services }: { map: ServiceMap; services: readonly MarkedService[] }) {
  // Comparing all calls with their past costs more than the map, so it waits for a sign of trouble.
  const hasTrouble = services.some(hasChanged) || map.edges.some((edge) => edge.failing);
  const path = hasTrouble ? "/api/v1/service-map/slowdowns" : "";
  const query = useQuery<MapSlowdowns>(path, range.value, { minPauseMs: PAUSE_MS });
  const slowdowns = hasTrouble && !query.isLoading ? query.data : undefined;
  const graph = useMemo(
    () => withMarks(withFigures(withProblems(map, slowdowns, nodeSeverity), services), services),
    [map, slowdowns, services, alertSummary.value],
  );
  return <StaticMap label="Map of the system" graph={graph} select={selectFitting} fillsHeight />;
}

/** Give the nodes of services the figures and the state that the table shows. */
function withFigures({ nodes, edges }: Graph, services: readonly MarkedService[]): Graph {
  const byName = new Map(services.map((row) => [row.service, row]));
  return {
    edges,
    nodes: nodes.map((node) => {
      const row = node.type === "service" && byName.get(node.name);
      if (!row) return node;
      const { rate, rate_until, requests, errors, latency_ns, failure, slowdown } = row;
      const state = {
        failing: failure?.usual === false,
        failure: failure ?? undefined,
        slowdown: slowdown ?? undefined,
      };
      return { ...node, rate, rate_until, requests, errors, latency_ns, ...state };
    }),
  };
}
