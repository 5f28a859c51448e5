import { useState } from "preact/hooks";

/** A rectangle drawn with the mouse, as shares of the element's width and height. */
export interface Drag {
  fromX: number;
  fromY: number;
  toX: number;
  toY: number;
}

interface DragState {
  /** The rectangle that is being drawn. */
  drag: Drag | undefined;
  handlers: {
    onPointerDown: (event: PointerEvent) => void;
    onPointerMove: (event: PointerEvent) => void;
    onPointerUp: () => void;
    onPointerCancel: () => void;
  };
}

/** Let users draw a rectangle on an element. `onEnd` is called when they release the mouse. */
export function useDrag(onEnd: (drag: Drag) => void): DragState {
  const [drag, setDrag] = useState<Drag>();
  return {
    drag,
    handlers: {
      onPointerDown: (event) => {
        if (event.button !== 0) return;
        (event.currentTarget as Element).setPointerCapture(event.pointerId);
        const [x, y] = relativePosition(event);
        setDrag({ fromX: x, fromY: y, toX: x, toY: y });
      },
      onPointerMove: (event) => {
        const [toX, toY] = relativePosition(event);
        setDrag((last) => last && { ...last, toX, toY });
      },
      onPointerUp: () => {
        setDrag(undefined);
        if (drag) onEnd(drag);
      },
      onPointerCancel: () => setDrag(undefined),
    },
  };
}

function relativePosition(event: PointerEvent): [number, number] {
  const { left, top, width, height } = (event.currentTarget as Element).getBoundingClientRect();
  const clamp = (share: number) => Math.min(1, Math.max(0, share));
  return [clamp((event.clientX - left) / width), clamp((event.clientY - top) / height)];
}
