import { useMemo } from "preact/hooks";

import { link } from "../../state/location";
import type { Queue } from "../queues/types";
import { type Mark, formatRoughly } from "./marks";

export interface QueueMark extends Mark {
  queue: string;
}

/** Return for each service the marks for the queues that it consumes too slowly, the worst first. */
export function useQueueMarks(queues: readonly Queue[] | undefined): ReadonlyMap<string, readonly QueueMark[]> {
  return useMemo(() => {
    const marks = new Map<string, QueueMark[]>();
    for (const { name: queue, state, consumers } of queues ?? []) {
      for (const { name, type, behind_ns } of consumers) {
        if (type !== "service" || (state !== "stalled" && behind_ns === null)) continue;
        const text = state === "stalled" ? "queue stalled" : `queue ${formatRoughly(behind_ns ?? 0)} behind`;
        const href = link("/queues", { name: queue });
        const mark: QueueMark = { kind: "delayed", text, title: `Show ${queue}`, severity: "warning", href, queue };
        marks.set(name, [...(marks.get(name) ?? []), mark]);
      }
    }
    return marks;
  }, [queues]);
}
