import type { MapEdge } from "../../api/types";
import type { Layout, Point } from "./layout";
import { type EdgeMeasure, levelOf } from "./edge-measures";
import { edgeLabelPosition, edgePath, loopLabelPosition, loopPath } from "./edge-path";
import { clientId, edgeId, serverId } from "./graph";
import type { DetailLevel } from "./viewport";
import { describe, edgeFacts, edgeName } from "./descriptions";

interface Props {
  edge: MapEdge;
  points: readonly Point[];
  measure: EdgeMeasure;
  limits: readonly number[];
  /** Where the value is shown: near the start or the end of the edge. */
  labelPosition: "start" | "end" | "none";
  detail: DetailLevel;
  isSelected: boolean;
  isDimmed: boolean;
}

/** An edge of the map. Width and colour show the selected measure, dashes a queue. */
export function EdgeLine({ edge, points, measure, limits, labelPosition, detail, isSelected, isDimmed }: Props) {
  const value = measure.value(edge);
  const levelName = levelNameOf(value, limits);
  const showsDetails = detail !== "none" || isSelected;
  const isLoop = clientId(edge) === serverId(edge);
  const path = isLoop ? loopPath(points) : edgePath(points);
  const { x, y } = isLoop
    ? loopLabelPosition(points)
    : edgeLabelPosition(points, labelPosition === "start" && points.length === 2);
  return (
    <g
      class={`edge level-${levelName}${modifiers(edge, isDimmed)}`}
      data-id={edgeId(edge)}
      role="button"
      tabindex={-1}
      aria-pressed={isSelected}
      aria-label={describe(edgeName(edge), edgeFacts(edge))}
    >
      {showsDetails && <path class="hit-area" d={path} />}
      <path class="line" d={path} marker-end={showsDetails ? `url(#arrow-${levelName})` : undefined} />
      {labelPosition !== "none" && value !== null && (
        <text x={x} y={y + 4}>
          {measure.format(value)}
        </text>
      )}
    </g>
  );
}

interface DistantEdgesProps extends Pick<Props, "measure" | "limits" | "isDimmed"> {
  edges: readonly MapEdge[];
  layout: Layout;
}

/** Edges that are too small to select. Those that look alike share one element, which is much faster to create. */
export function DistantEdges({ edges, layout, measure, limits, isDimmed }: DistantEdgesProps) {
  const paths = new Map<string, string>();
  for (const edge of edges) {
    const points = layout.links.get(edgeId(edge)) ?? [];
    const classes = `edge level-${levelNameOf(measure.value(edge), limits)}${modifiers(edge, isDimmed)}`;
    const path = clientId(edge) === serverId(edge) ? loopPath(points) : edgePath(points);
    paths.set(classes, (paths.get(classes) ?? "") + path);
  }
  return [...paths].map(([classes, path]) => (
    <g key={classes} class={classes} pointer-events="none">
      <path class="line" d={path} />
    </g>
  ));
}

const levelNameOf = (value: number | null, limits: readonly number[]) =>
  value === null ? "none" : String(levelOf(value, limits));

const modifiers = (edge: MapEdge, isDimmed: boolean) =>
  `${edge.connection === "messaging" ? " queued" : ""}${isDimmed ? " dimmed" : ""}`;

/** The arrowheads that edges refer to. */
export function ArrowMarkers() {
  return (
    <defs>
      {["none", 0, 1, 2, 3, 4].map((level) => (
        <marker
          key={level}
          id={`arrow-${level}`}
          class={`level-${level}`}
          viewBox="0 0 10 10"
          refX={9}
          refY={5}
          markerWidth={11}
          markerHeight={11}
          markerUnits="userSpaceOnUse"
          orient="auto"
        >
          <path class="head" d="M0,0L10,5L0,10z" />
        </marker>
      ))}
    </defs>
  );
}
