/** Moving and zooming with mouse, wheel and touch. */
import type { TargetedPointerEvent, TargetedWheelEvent } from "preact";
import { useRef } from "preact/hooks";

import type { Point } from "./layout";
import { type Viewport, pan, pinch, zoomAt } from "./viewport";

/** A pointer that moves less than this clicks instead of dragging. */
const MIN_DRAG_PIXELS = 4;

/** Return event handlers that move and zoom a drawing. */
export function useGestures(updateViewport: (update: (viewport: Viewport) => Viewport) => void) {
  const pointers = useRef(new Map<number, Point>()).current;
  const drag = useRef({ start: { x: 0, y: 0 }, hasMoved: false }).current;
  const releasePointer = (event: TargetedPointerEvent<SVGSVGElement>) => void pointers.delete(event.pointerId);
  return {
    /** Whether the current click only ends a drag. */
    wasDrag() {
      const was = drag.hasMoved;
      drag.hasMoved = false;
      return was;
    },
    handlers: {
      onPointerDown(event: TargetedPointerEvent<SVGSVGElement>) {
        if (event.button !== 0) return;
        const position = pointerPosition(event);
        if (pointers.size === 0) Object.assign(drag, { start: position, hasMoved: false });
        pointers.set(event.pointerId, position);
      },
      onPointerMove(event: TargetedPointerEvent<SVGSVGElement>) {
        const before = pointers.get(event.pointerId);
        if (!before) return;
        const position = pointerPosition(event);
        if (!drag.hasMoved && Math.hypot(position.x - drag.start.x, position.y - drag.start.y) < MIN_DRAG_PIXELS)
          return;
        drag.hasMoved = true;
        event.currentTarget.setPointerCapture(event.pointerId);
        const other = [...pointers].find(([id]) => id !== event.pointerId)?.[1];
        pointers.set(event.pointerId, position);
        updateViewport((viewport) =>
          other
            ? pinch(viewport, [before, other], [position, other])
            : pan(viewport, position.x - before.x, position.y - before.y),
        );
      },
      onPointerUp: releasePointer,
      onPointerCancel: releasePointer,
      onPointerLeave: releasePointer,
      onWheel(event: TargetedWheelEvent<SVGSVGElement>) {
        event.preventDefault();
        const pixels = event.deltaY * (event.deltaMode ? 16 : 1);
        const position = pointerPosition(event);
        updateViewport((viewport) => zoomAt(viewport, Math.exp(-pixels * (event.ctrlKey ? 0.01 : 0.0015)), position));
      },
    },
  };
}

function pointerPosition(event: TargetedPointerEvent<SVGSVGElement> | TargetedWheelEvent<SVGSVGElement>): Point {
  const { left, top } = event.currentTarget.getBoundingClientRect();
  return { x: event.clientX - left, y: event.clientY - top };
}
