import type { NodeType } from "../../api/types";
import { ICON_PATHS, type IconName } from "../../components/icon";
import { serviceColour } from "../../components/service-colour";
import { displayName, formatDuration, formatPercent, formatRate, formatTimeOrDate } from "../../format";
import { type Facts, NODE_TYPE_NAMES, describe, nodeFacts } from "./descriptions";
import type { Area } from "./edge-path";
import { Flag, flagSize } from "./flag";
import { type GraphNode, nodeId } from "./graph";
import { type Box, NODE, type Point } from "./layout";
import { LARGE_NAME, NORMAL_NAME, textWidth, truncateMiddle, wrapName } from "./node-label";
import { type Problem, errorRatio } from "./problems";
import type { DetailLevel } from "./viewport";

export const NODE_ICONS: Readonly<Record<NodeType, IconName>> = {
  service: "service",
  database: "databases",
  messaging: "queues",
  external: "network",
  user: "user",
};

const PADDING = 11;
const Y = NODE.height / 2;

interface Props {
  node: GraphNode;
  position: Box;
  problem: Problem | undefined;
  isSelected: boolean;
  isDimmed: boolean;
  detail: DetailLevel;
}

/** A node of the map, with its rate, errors and p95. */
export function NodeShape({ node, position, problem, isSelected, isDimmed, detail }: Props) {
  const { x, y, width } = position;
  const ended = detail === "all" && node.rate_until ? `until ${formatTimeOrDate(node.rate_until)}` : undefined;
  const flag = detail === "none" ? undefined : (problem?.text ?? ended);
  const figures = detail === "all" ? formatFigures(node) : [];
  return (
    <g
      class={`node ${node.type}${isDimmed ? " dimmed" : ""}${problem ? ` troubled tone-${problem.tone}` : ""}`}
      data-id={nodeId(node)}
      transform={`translate(${x},${y})`}
      role="button"
      tabindex={-1}
      aria-pressed={isSelected}
      aria-label={accessibleName(node, flag ? [...figures, flag] : figures)}
    >
      <rect class="outline" x={-width / 2} y={-Y} width={width} height={NODE.height} rx={10} />
      {detail === "names" && <Lines class="large-name" lines={wrapName(node.name, width, LARGE_NAME)} x={0} y={7} step={23} />}
      {detail === "all" && <Content {...{ node, width, figures }} hasColour={node.type === "service" && !problem} />}
      {flag && " "}
      {flag && (
        <Flag at={flagArea({ x: 0, y: detail === "all" ? 0 : -6, width }, flag)} scale={detail === "all" ? 1 : 1.5} text={flag} tone={problem?.tone} />
      )}
    </g>
  );
}

/**
 * Return a name that begins with what the node shows, so that voice control finds it (WCAG 2.5.3): "service cart 2/s 10%
 * 30 ms failing: Requests …". The spaces between the text elements of a node separate the same words.
 */
function accessibleName(node: GraphNode, textsAfterName: readonly string[]): string {
  const [fullName, shownName] = [displayName(node.name), truncateMiddle(node.name)];
  const nameFacts: Facts = shownName === fullName ? [] : [["Name", fullName]];
  return describe([NODE_TYPE_NAMES[node.type], shownName, ...textsAfterName].join(" "), [...nameFacts, ...nodeFacts(node)]);
}

/** Return the texts below the name of a node: its rate, errors and p95, or one remark. */
function formatFigures(node: GraphNode): string[] {
  if (node.type === "user") return [];
  if (!node.requests) return ["no requests"];
  return [formatRate(node.rate), formatPercent(errorRatio(node)), formatDuration(node.latency_ns.p95)];
}

/** Return the place of the flag of a node: on its upper right corner, beside the edges that arrive there. */
export function flagArea({ x, y, width }: Box, text: string): Area {
  const size = flagSize(text);
  return { x: x + Math.max(width / 2 - 6 - size.width / 2, 16 + size.width / 2), y: y - Y - 1, ...size };
}

/** Lines of text that are centred on the baseline `y`. */
function Lines({ lines, x, y, step, class: name }: Point & { lines: readonly string[]; step: number; class: string }) {
  return (
    <text class={name}>
      {lines.map((line, index) => (
        <tspan x={x} y={y + (index - (lines.length - 1) / 2) * step}>
          {line}
        </tspan>
      ))}
    </text>
  );
}

interface ContentProps {
  node: GraphNode;
  width: number;
  figures: readonly string[];
  hasColour: boolean;
}

function Content({ node, width, figures, hasColour }: ContentProps) {
  const [left, lines] = [PADDING - width / 2, wrapName(node.name, width, NORMAL_NAME)];
  const middle = node.type === "user" ? 0 : -10;
  return (
    <>
      <path
        class="icon"
        d={ICON_PATHS[NODE_ICONS[node.type]]}
        transform={`translate(${left},${middle - 8})`}
        style={hasColour ? { stroke: serviceColour(node.name) } : {}}
      />
      <Lines class="node-name" lines={lines} x={left + 23} y={middle + 4.5} step={14} />
      {figures.length > 0 && <Figures {...{ node, figures, left }} y={lines.length > 1 ? 22 : 18} />}
    </>
  );
}

function Figures({ node, figures, left, y }: Pick<ContentProps, "node" | "figures"> & { left: number; y: number }) {
  const [first = "", errors, p95] = figures;
  return (
    <>
      {" "}
      <text class="figure" x={left} y={y}>
        {first}
      </text>
      {p95 && (
        <>
          {" "}
          <text class={node.failing ? "figure tone-bad" : "figure"} x={(textWidth(first, 12) - textWidth(p95, 12)) / 2} y={y} text-anchor="middle">
            {errors}
          </text>{" "}
          <text class={node.slowdown ? "figure tone-warning" : "figure"} x={-left} y={y} text-anchor="end">
            {p95}
          </text>
        </>
      )}
    </>
  );
}
