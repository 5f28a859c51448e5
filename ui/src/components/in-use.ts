/** Keeps live updates from moving what the user is about to click. */
import type { RefObject } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";

/** Return whether the pointer or the focus is in an element. The component renders again when they leave it. */
export function useIsInUse(ref: RefObject<HTMLElement | null>): boolean {
  const [, setDepartures] = useState(0);
  const check = () => ref.current?.matches(":hover, :focus-within") ?? false;
  const isInUse = check();
  useEffect(() => {
    if (!isInUse) return;
    const controller = new AbortController();
    // During these events, the focus is between two elements.
    const update = () => setTimeout(() => check() || setDepartures((count) => count + 1));
    for (const type of ["pointerleave", "focusout"])
      ref.current?.addEventListener(type, update, { signal: controller.signal });
    return () => controller.abort();
  }, [isInUse]);
  return isInUse;
}

/** Return rows in their last order while their element is in use, with new rows at the end. */
export function useSteadyOrder<Row>(
  ref: RefObject<HTMLElement | null>,
  rows: readonly Row[],
  rowKey: (row: Row) => string,
): readonly Row[] {
  const shown = useRef({ url: "", rows });
  // Another URL, and the response to it, are changes that the user asked for.
  const isHeld = useIsInUse(ref) && shown.current.url === window.location.href;
  const ordered = isHeld ? inOrderOf(shown.current.rows, rows, rowKey) : rows;
  useLayoutEffect(() => {
    shown.current = { url: ref.current?.closest("[aria-busy=true]") ? "" : window.location.href, rows: ordered };
  });
  return ordered;
}

function inOrderOf<Row>(previous: readonly Row[], rows: readonly Row[], rowKey: (row: Row) => string): Row[] {
  const positions = new Map(previous.map((row, index) => [rowKey(row), index]));
  const position = (row: Row) => positions.get(rowKey(row)) ?? previous.length;
  return rows.toSorted((first, second) => position(first) - position(second));
}
