import type { RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

interface VirtualRows {
  containerRef: RefObject<HTMLDivElement | null>;
  /** The rows to render are those from `first` up to but excluding `last`. */
  first: number;
  last: number;
  updateWindow: () => void;
  /** Show a row: a distant one in the middle, the next one at the edge. */
  scrollToRow: (row: number) => void;
}

/** Rows rendered outside the window, so that scrolling shows no gaps. */
const OVERSCAN = 12;

/**
 * Return the visible rows of a scrollable list with rows of equal height. `headerHeight` is that of a sticky header.
 */
export function useVirtualRows(count: number, height: number, headerHeight = 0): VirtualRows {
  const containerRef = useRef<HTMLDivElement>(null);
  const [first, setFirst] = useState(0);
  const [drawnRows, setDrawnRows] = useState(Math.ceil(window.innerHeight / height));
  const updateWindow = () => {
    if (!containerRef.current) return;
    const top = Math.floor(containerRef.current.scrollTop / height);
    setFirst(Math.max(0, top - (top % OVERSCAN) - OVERSCAN));
    setDrawnRows(Math.ceil(containerRef.current.clientHeight / height) + 3 * OVERSCAN);
  };
  useLayoutEffect(() => {
    const resizeObserver = new ResizeObserver(updateWindow);
    if (containerRef.current) resizeObserver.observe(containerRef.current);
    return () => resizeObserver.disconnect();
  }, []);
  const scrollToRow = (row: number) => {
    const element = containerRef.current;
    if (!element) return;
    const visibleHeight = element.clientHeight - headerHeight;
    const distance = Math.max(element.scrollTop - row * height, row * height - element.scrollTop - visibleHeight);
    if (distance > 2 * height) element.scrollTop = row * height - visibleHeight / 2;
    else if (row * height < element.scrollTop) element.scrollTop = row * height;
    else if ((row + 1) * height > element.scrollTop + visibleHeight)
      element.scrollTop = (row + 1) * height - visibleHeight;
  };
  return {
    containerRef,
    first: Math.min(first, count),
    last: Math.min(count, first + drawnRows),
    updateWindow,
    scrollToRow,
  };
}
