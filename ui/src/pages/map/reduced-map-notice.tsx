import type { ServiceMap } from "../../api/types";
import { plural } from "../../format";
import { parameter, setParameters } from "../../state/location";
import type { Graph } from "./graph";

/** Explains that a large map shows only the busiest nodes, and how to see more. */
export function ReducedMapNotice({ map, graph }: { map: ServiceMap; graph: Graph }) {
  if (graph.nodes.length === map.nodes.length) return null;
  return (
    <p class="reduced-map" role="status">
      Showing {graph.nodes.length} of {plural(map.nodes.length, "node")}, with the failing and the busiest calls. Select a
      service above to see its dependencies.
      {!parameter("group_by") && (
        <button type="button" onClick={() => setParameters({ group_by: "service.namespace", chosen: "" })}>
          Group by namespace
        </button>
      )}
      <button type="button" onClick={() => setParameters({ all: "1" })}>
        Show all nodes
      </button>
    </p>
  );
}
