import { nodeSeverity } from "../../api/alert-summary";
import type { MapNode, NodeType } from "../../api/types";
import { serviceColour } from "../../components/service-colour";
import { displayName } from "../../format";
import { type Box, NODE } from "./layout";
import { nodeId } from "./graph";
import type { DetailLevel } from "./viewport";
import { type Facts, NODE_TYPE_NAMES, describe, nodeFacts, nodeSummary } from "./descriptions";
import { largeFontSize, truncateMiddle } from "./node-label";
import { HIGHLIGHT_RATIO } from "./overview";

interface Props {
  node: MapNode;
  position: Box;
  isSelected: boolean;
  isDimmed: boolean;
  detail: DetailLevel;
}

/** A node of the map. Its shape shows the type. */
export function NodeShape({ node, position, isSelected, isDimmed, detail }: Props) {
  const isHighlighted = node.errors / Math.max(1, node.requests) >= HIGHLIGHT_RATIO;
  const X = position.width / 2;
  const severity = nodeSeverity(node.name);
  const facts: Facts = severity ? [...nodeFacts(node), ["Alerts", severity]] : nodeFacts(node);
  return (
    <g
      class={`node ${node.type}${isDimmed ? " dimmed" : ""}${isHighlighted ? " failing" : ""}`}
      data-id={nodeId(node)}
      transform={`translate(${position.x},${position.y})`}
      role="button"
      tabindex={-1}
      aria-pressed={isSelected}
      aria-label={describe(`${NODE_TYPE_NAMES[node.type]} ${displayName(node.name)}`, facts)}
    >
      <Outline type={node.type} width={position.width} />
      {node.type === "service" && detail !== "none" && (
        <path
          class="service-colour"
          d={`M${-X + 4},${-Y + 7}h4V${Y - 7}h-4z`}
          style={{ fill: serviceColour(node.name) }}
        />
      )}
      {detail === "names" && (
        <text y={6} style={{ fontSize: `${largeFontSize(node.name, position.width)}px` }}>
          {truncateMiddle(node.name)}
        </text>
      )}
      {detail === "all" && (
        <>
          <text y={0}>{truncateMiddle(node.name)}</text>
          <text class="more" y={15}>
            {nodeSummary(node)}
          </text>
        </>
      )}
      {severity && (
        <g class={`node-alert severity-${severity}`} transform={`translate(${X - 36},${-Y - 4})`}>
          <rect x={-30} y={-9} width={60} height={18} rx={9} />
          <text y={4}>{severity}</text>
        </g>
      )}
    </g>
  );
}

const Y = NODE.height / 2;

function Outline({ type, width }: { type: NodeType; width: number }) {
  const X = width / 2;
  switch (type) {
    case "service":
      return <rect class="outline" x={-X} y={-Y} width={width} height={NODE.height} rx={6} />;
    case "user":
      return <rect class="outline" x={-X} y={-Y} width={width} height={NODE.height} rx={Y} />;
    case "database":
      return (
        <>
          <path class="outline" d={`M${-X},${-Y + 2}a${X},4 0 0 1 ${2 * X},0V${Y - 2}a${X},4 0 0 1 ${-2 * X},0z`} />
          <path class="detail" d={`M${-X},${-Y + 2}a${X},4 0 0 0 ${2 * X},0`} />
        </>
      );
    case "messaging":
      return (
        <>
          <rect class="outline" x={-X} y={-Y} width={width} height={NODE.height} />
          <path
            class="detail"
            d={`M${-X + 6},${-Y}V${Y}M${-X + 12},${-Y}V${Y}M${X - 6},${-Y}V${Y}M${X - 12},${-Y}V${Y}`}
          />
        </>
      );
    case "external":
      return <path class="outline" d={`M${-X},0L${-X + 12},${-Y}H${X - 12}L${X},0L${X - 12},${Y}H${-X + 12}z`} />;
  }
}
