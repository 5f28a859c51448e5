import type { ServiceMap } from "../../api/types";
import { SidePanel } from "../../components/side-panel";
import { setParameters } from "../../state/location";
import { EdgePanel } from "./edge-panel";
import { NodePanel } from "./node-panel";
import { edgeId, nodeId } from "./graph";

/** Details of the selected node or edge. */
export function MapPanel({ selectedId, map }: { selectedId: string; map: ServiceMap }) {
  const node = map.nodes.find((candidate) => nodeId(candidate) === selectedId);
  const edge = map.edges.find((candidate) => edgeId(candidate) === selectedId);
  return (
    <SidePanel label="Selection" close={() => setParameters({ chosen: "" })}>
      {node && <NodePanel node={node} edges={map.edges} />}
      {edge && <EdgePanel key={selectedId} edge={edge} />}
      {!node && !edge && <p class="notice">The selected item has no calls in this time range.</p>}
    </SidePanel>
  );
}
