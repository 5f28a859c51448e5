import { useEffect, useState } from "preact/hooks";

/** Senders export in batches, and a parent ends after its children. */
const ARRIVAL_MS = 60_000;

/** Return whether the missing spans of a trace are still to be expected. `end` is in nanoseconds since 1970. */
export function useIsArriving(isIncomplete: boolean, end: number): boolean {
  const [, setExpiredEnd] = useState(0);
  const ageMs = Date.now() - end / 1e6;
  const isArriving = isIncomplete && Math.abs(ageMs) < ARRIVAL_MS;
  useEffect(() => {
    if (!isArriving) return undefined;
    const timer = setTimeout(() => setExpiredEnd(end), ARRIVAL_MS - ageMs + 100);
    return () => clearTimeout(timer);
  }, [isArriving, end]);
  return isArriving;
}
