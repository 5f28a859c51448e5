/** The generated types of the API that only the map uses. */
export type {
  Change,
  ChangedEdge,
  EdgeAnswer as EdgeOverTime,
  MapDiff,
  Region,
  SeenEdge as EdgeOccurrence,
  Topology,
  TopologyNode,
} from "../../api/schemas";
