import { useMemo } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { CallGroup, TraceAnalysis, TraceFindings } from "../../api/schemas";
import { useFile } from "./file-context";

/** What spans called, by span id. */
export type Calls = ReadonlyMap<string, CallGroup>;

/** Load the findings and the calls of a trace, and again when it gets more spans. */
export function useTraceAnalysis(id: string, spanCount: number): { findings: TraceFindings | undefined; calls: Calls } {
  const file = useFile();
  const { data } = useQuery<TraceAnalysis>(
    file ? "" : `/api/v1/traces/${id}/analysis`,
    { calls: "true" },
    { refetchOnUpdate: false, revision: String(spanCount) },
  );
  const groups = file?.calls ?? data?.calls;
  const calls = useMemo(() => new Map(groups?.flatMap((group) => group.spans.map((span) => [span, group] as const))), [groups]);
  return { findings: file?.analysis ?? data, calls };
}
