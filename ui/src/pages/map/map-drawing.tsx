import type { MapEdge } from "../../api/types";
import type { Layout } from "./layout";
import type { EdgeMeasure } from "./edge-measures";
import { ArrowMarkers, DistantEdges, EdgeLine } from "./edge-line";
import { NodeShape } from "./node-shape";
import { type Graph, clientId, edgeId, nodeId, relatedIds, serverId } from "./graph";
import type { DetailLevel } from "./viewport";

/** With more edges, their labels would overlap. */
const MAX_LABELLED_EDGES = 40;
const MAX_SEPARATE_DISTANT_EDGES = 200;

interface Props {
  graph: Graph;
  layout: Layout;
  measure: EdgeMeasure;
  limits: readonly number[];
  selectedId: string;
  detail: DetailLevel;
}

/** All nodes and edges. Those that are not connected to the selected one are dimmed. */
export function MapDrawing({ graph, layout, measure, limits, selectedId, detail }: Props) {
  const related = relatedIds(selectedId, graph.edges);
  const state = (id: string) => ({ isSelected: id === selectedId, isDimmed: related !== null && !related.has(id) });
  const showsLabels = detail === "all" && graph.edges.length <= MAX_LABELLED_EDGES;
  const labelledEdges = showsLabels ? graph.edges.filter((edge) => clientId(edge) !== serverId(edge)) : [];
  const outgoingCount = (id: string) => labelledEdges.filter((edge) => clientId(edge) === id).length;
  const incomingCount = (id: string) => labelledEdges.filter((edge) => serverId(edge) === id).length;
  const isCrowded = detail === "none" && graph.edges.length > MAX_SEPARATE_DISTANT_EDGES;
  const isDistant = (edge: MapEdge) => isCrowded && !related?.has(edgeId(edge));
  return (
    <>
      <ArrowMarkers />
      <DistantEdges edges={graph.edges.filter(isDistant)} isDimmed={related !== null} {...{ layout, measure, limits }} />
      {graph.edges.map((edge) => {
        if (isDistant(edge)) return null;
        const id = edgeId(edge);
        const points = layout.links.get(id);
        const labelPosition = !showsLabels
          ? "none"
          : outgoingCount(clientId(edge)) < incomingCount(serverId(edge))
            ? "start"
            : "end";
        return (
          points && <EdgeLine key={id} {...{ edge, points, measure, limits, labelPosition, detail }} {...state(id)} />
        );
      })}
      {graph.nodes.map((node) => {
        const id = nodeId(node);
        const position = layout.nodes.get(id);
        return position && <NodeShape key={id} node={node} position={position} detail={detail} {...state(id)} />;
      })}
    </>
  );
}
