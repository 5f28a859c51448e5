import { useQuery } from "../../api/query";
import type { ServiceMap } from "../../api/types";
import { Placeholder } from "../../components/placeholder";
import { QueryContent } from "../../components/query-content";
import { selectAround } from "./graph";
import { StaticMap } from "./static-map";
import { useProblems } from "./use-problems";

const MAX_NODES = 12;

interface Props {
  label: string;
  /** Parameters of the API. Without `to`, the map follows new data. */
  range: { from: string; to?: string | undefined };
  /** The names of the nodes to draw with their neighbours. By default, the whole map is drawn. */
  around?: readonly string[];
  /** The name of a node that gets the flag `causeLabel`. */
  cause?: string | undefined;
  causeLabel?: string;
  dimsHealthy?: boolean;
  linkParameters?: Record<string, string>;
}

/** The service map of a period, or a part of it, for another page. It loads its own data. */
export function EmbeddedMap(props: Props) {
  const query = useQuery<ServiceMap>("/api/v1/service-map", props.range, { refetchOnUpdate: !props.range.to });
  return (
    <QueryContent query={query} placeholder={<Placeholder height={180} />}>
      {(map) => <Excerpt {...props} map={map} />}
    </QueryContent>
  );
}

function Excerpt({ map, range, around, cause, causeLabel = "Likely cause", ...props }: Props & { map: ServiceMap }) {
  const { graph: whole } = useProblems(map, range, { refetchOnUpdate: !range.to });
  const names = around && (cause ? [cause, ...around] : around);
  const graph = names ? selectAround(whole, names, Infinity) : whole;
  const part = names && { select: () => selectAround(graph, names, MAX_NODES) };
  if (!graph.nodes.length) return <p class="notice">No calls in this period.</p>;
  return <StaticMap {...props} {...part} graph={graph} flags={new Map(cause ? [[cause, causeLabel]] : [])} />;
}
