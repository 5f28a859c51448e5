import type { TargetedEvent, TargetedKeyboardEvent } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";

import { setParameters } from "../../state/location";
import { MapDrawing } from "./map-drawing";
import { useElementSize } from "./element-size";
import { useGestures } from "./gestures";
import { type Box, NODE, type Point } from "./layout";
import type { EdgeMeasure } from "./edge-measures";
import { arrowDirection, findNearestNode } from "./nearest-node";
import { MapTooltip } from "./map-tooltip";
import { type Graph, edgeId, layoutGraph, nodeId } from "./graph";
import { type Viewport, detailLevel, fitDrawing, initialViewport, pan, reveal, zoomAt } from "./viewport";

interface Props {
  graph: Graph;
  measure: EdgeMeasure;
  limits: readonly number[];
  selectedId: string;
  /** Whether to show all nodes at first, however small. */
  showsAll: boolean;
}

const ZOOM_STEP = 1.3;
const nodeSize = ({ width }: Box) => ({ width, height: NODE.height });

/** The service map as a drawing that users can move, zoom and navigate with arrow keys. */
export function MapCanvas({ graph, measure, limits, selectedId, showsAll }: Props) {
  const frameRef = useRef<HTMLDivElement>(null);
  const size = useElementSize(frameRef);
  const [hovered, setHovered] = useState<{ id: string; position: Point } | null>(null);
  // New numbers do not change the layout.
  const structure = useMemo(
    () => JSON.stringify([graph.nodes.map(nodeId).sort(), graph.edges.map(edgeId).sort()]),
    [graph],
  );
  const layout = useMemo(() => layoutGraph(graph), [structure]);
  const [userViewport, setUserViewport] = useState<Viewport | null>(null);
  const initial = showsAll ? fitDrawing(layout, size) : initialViewport(layout, size);
  const selectedPosition = layout.nodes.get(selectedId);
  const defaultViewport = selectedPosition ? reveal(initial, selectedPosition, nodeSize(selectedPosition), size) : initial;
  const viewport = userViewport ?? defaultViewport;
  const detail = detailLevel(viewport);
  const drawing = useMemo(
    () => <MapDrawing {...{ graph, layout, measure, limits, selectedId, detail }} />,
    [graph, layout, measure, limits, selectedId, detail],
  );
  const updateViewport = (update: (viewport: Viewport) => Viewport) =>
    setUserViewport((viewport) => update(viewport ?? defaultViewport));
  const zoom = (factor: number) =>
    updateViewport((viewport) => zoomAt(viewport, factor, { x: size.width / 2, y: size.height / 2 }));
  const { handlers, wasDrag } = useGestures(updateViewport);

  const updateTooltip = (event: TargetedEvent<SVGSVGElement, MouseEvent>) => {
    const id = itemId(event.target);
    const { left, top } = event.currentTarget.getBoundingClientRect();
    setHovered(id ? { id, position: { x: event.clientX - left, y: event.clientY - top } } : null);
  };
  const focusNode = (id: string | undefined) => {
    const position = id && layout.nodes.get(id);
    if (!id || !position) return;
    const next = reveal(viewport, position, nodeSize(position), size);
    if (next.x !== viewport.x || next.y !== viewport.y) setUserViewport(next);
    frameRef.current?.querySelector<SVGElement>(`[data-id="${CSS.escape(id)}"]`)?.focus({ preventScroll: true });
    setHovered({
      id,
      position: { x: next.x + position.x * next.scale, y: next.y + (position.y + NODE.height / 2) * next.scale },
    });
  };
  const handleKey = (event: TargetedKeyboardEvent<SVGSVGElement>) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const id = itemId(event.target);
    const direction = arrowDirection(event.key);
    if (direction && event.shiftKey) updateViewport((viewport) => pan(viewport, -80 * direction.x, -80 * direction.y));
    else if (direction) focusNode(findNearestNode(layout.nodes, id ? layout.nodes.get(id) : undefined, direction));
    else if (event.key === "+" || event.key === "=") zoom(ZOOM_STEP);
    else if (event.key === "-") zoom(1 / ZOOM_STEP);
    else if (event.key === "0") setUserViewport(fitDrawing(layout, size));
    else if (event.key === "Escape") setParameters({ chosen: "" });
    else if (id && (event.key === "Enter" || event.key === " ")) setParameters({ chosen: id });
    else return;
    event.preventDefault();
  };
  return (
    <div class="canvas" ref={frameRef}>
      <svg
        {...handlers}
        class={measure.tone}
        role="group"
        aria-label="Service map. Arrow keys move between nodes, Enter selects one, plus and minus zoom, 0 shows all."
        tabindex={0}
        onClick={(event) => {
          const id = itemId(event.target);
          if (!wasDrag() && id) setParameters({ chosen: id });
        }}
        onKeyDown={handleKey}
        onMouseMove={updateTooltip}
        onMouseLeave={() => setHovered(null)}
        onBlurCapture={() => setHovered(null)}
      >
        {size.width > 0 && (
          <g transform={`translate(${viewport.x},${viewport.y}) scale(${viewport.scale})`}>{drawing}</g>
        )}
      </svg>
      <div class="zoom" role="group" aria-label="Zoom">
        <button type="button" aria-label="Zoom in" onClick={() => zoom(ZOOM_STEP)}>
          +
        </button>
        <button type="button" aria-label="Zoom out" onClick={() => zoom(1 / ZOOM_STEP)}>
          −
        </button>
        <button type="button" onClick={() => setUserViewport(fitDrawing(layout, size))}>
          All
        </button>
      </div>
      {hovered && hovered.id !== selectedId && (
        <MapTooltip id={hovered.id} position={hovered.position} graph={graph} frameSize={size} />
      )}
    </div>
  );
}

/** Return the id of the node or edge that contains an element. */
function itemId(target: EventTarget | null): string | undefined {
  return target instanceof Element ? target.closest<SVGElement>("[data-id]")?.dataset["id"] : undefined;
}
