import { useLayoutEffect } from "preact/hooks";

import { setParameters } from "../../state/location";
import { rangeBounds, rangeParametersAround } from "../../state/range";
import type { Incident } from "../alerts/types";

const MINUTE_NS = 60_000_000_000n;

export const minutesBefore = (instant: string, minutes: number): string => String(BigInt(instant) - BigInt(minutes) * MINUTE_NS);

/** On arrival, select a time range that shows the start of an incident, unless the selected one does. */
export function useIncidentRange({ started, ended }: Incident): void {
  useLayoutEffect(() => {
    const [[from, to], start] = [rangeBounds(), Number(started) / 1e9];
    if (from <= start && start <= to + 60) return;
    const parameters = ended
      ? { range: "", from: minutesBefore(started, 45), to: minutesBefore(ended, -5) }
      : rangeParametersAround(start).parameters;
    setParameters(parameters, { replace: true });
  }, []);
}

/** Return the names of the map nodes of an incident, its cause first. */
export const incidentNodes = ({ cause, services }: Incident): string[] => [...new Set([...(cause ? [cause.node] : []), ...services])];
