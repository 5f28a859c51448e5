/** The buttons with which users move and resize a panel, by dragging or with the arrow keys. */
import { useRef } from "preact/hooks";

import { Icon } from "../../components/icon";
import { COLUMNS, MAX_HEIGHT, type PanelSize } from "./types";

const ROW_PIXELS = 48;
const ARROWS: Readonly<Record<string, [x: number, y: number]>> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

interface Handlers {
  onArrow: (x: number, y: number) => void;
  /** `start` is the event with which the drag began. */
  onDrag: (event: PointerEvent, start: PointerEvent, isDone: boolean) => void;
  onCancel: () => void;
}

function useHandle({ onArrow, onDrag, onCancel }: Handlers) {
  const start = useRef<PointerEvent | null>(null);
  return {
    onKeyDown(event: KeyboardEvent) {
      const direction = ARROWS[event.key];
      if (!direction || event.altKey || event.metaKey) return;
      event.preventDefault();
      onArrow(...direction);
    },
    onPointerDown(event: PointerEvent) {
      if (event.button !== 0) return;
      (event.currentTarget as Element).setPointerCapture(event.pointerId);
      start.current = event;
    },
    onPointerMove: (event: PointerEvent) => start.current && onDrag(event, start.current, false),
    onPointerUp(event: PointerEvent) {
      if (start.current) onDrag(event, start.current, true);
      start.current = null;
    },
    onPointerCancel() {
      start.current = null;
      onCancel();
    },
  };
}

interface MoveProps {
  title: string;
  index: number;
  /** Mark the panel whose place this one would take. */
  aim: (index: number | undefined) => void;
  move: (index: number) => void;
}

export function MoveHandle({ title, index, aim, move }: MoveProps) {
  const handlers = useHandle({
    onArrow(x, y) {
      const button = document.activeElement as HTMLElement;
      move(index + x + y);
      requestAnimationFrame(() => button.focus()); // an element loses the focus when it is moved
    },
    onDrag({ clientX, clientY }, _start, isDone) {
      const panel = document.elementFromPoint(clientX, clientY)?.closest<HTMLElement>("[data-panel-index]");
      const target = panel ? Number(panel.dataset["panelIndex"]) : undefined;
      aim(isDone ? undefined : target);
      if (isDone && target !== undefined) move(target);
    },
    onCancel: () => aim(undefined),
  });
  return (
    <button
      type="button"
      class="plain move"
      aria-label={`Move ${title}`}
      title="Drag, or use the arrow keys"
      {...handlers}
    >
      <Icon name="grip" />
    </button>
  );
}

interface ResizeProps {
  title: string;
  size: PanelSize;
  preview: (size: PanelSize | undefined) => void;
  resize: (size: PanelSize) => void;
}

export function ResizeHandle({ title, size, preview, resize }: ResizeProps) {
  const clamp = (value: number, max: number) => Math.min(max, Math.max(1, Math.round(value)));
  const grow = (x: number, y: number) => ({
    width: clamp(size.width + x, COLUMNS),
    height: clamp(size.height + y, MAX_HEIGHT),
  });
  const handlers = useHandle({
    onArrow: (x, y) => resize(grow(x, y)),
    onDrag(event, start, isDone) {
      const columnPixels = (event.currentTarget as Element).closest(".dashboard-grid")!.clientWidth / COLUMNS;
      const next = grow((event.clientX - start.clientX) / columnPixels, (event.clientY - start.clientY) / ROW_PIXELS);
      preview(isDone ? undefined : next);
      if (isDone && (next.width !== size.width || next.height !== size.height)) resize(next);
    },
    onCancel: () => preview(undefined),
  });
  return (
    <button
      type="button"
      class="plain resize"
      aria-label={`Resize ${title}: ${size.width} wide, ${size.height} high`}
      title="Drag, or use the arrow keys"
      {...handlers}
    >
      <Icon name="resize" />
    </button>
  );
}
