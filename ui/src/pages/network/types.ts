/** The generated types of `/api/v1/nodes`, `fleet` and `primary`. */
import type { NodeAnswer } from "../../api/schemas";

export type {
  DistributionAnswer as Distribution,
  FleetAnswer as Fleet,
  GroupAnswer as Group,
  LinkAnswer as Link,
  MemberAnswer as Member,
  MonitorsPlaceAnswer as Place,
  NodeAnswer as Node,
  NodeDetailAnswer as NodeDetails,
  NodesAnswer as Nodes,
  PrimaryAnswer as Primary,
} from "../../api/schemas";

export type NodeStatus = NodeAnswer["status"];

export const RESOURCES = [
  ["cpu", "CPU"],
  ["memory", "Memory"],
  ["disk", "Disk"],
] as const;
