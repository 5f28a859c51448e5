import { useEffect, useState } from "preact/hooks";

import { ApiError, fetchJson } from "../../api/client";
import type { OtlpResource, OtlpScope, OtlpSpan, OtlpTrace } from "./otlp";

/** The data of a span that the waterfall does not need. */
export interface SpanDetails {
  span: OtlpSpan;
  resource: OtlpResource;
  scope: OtlpScope;
}

interface SpanDetailsResult {
  details: SpanDetails | undefined;
  error: ApiError | undefined;
}

/** Load details only after a span stays selected for this long, so that moving through the list stays fast. */
const SELECTION_DELAY_MS = 120;

export function useSpanDetails(traceId: string, spanId: string): SpanDetailsResult {
  const [stored, setStored] = useState<{ spanId: string; details?: SpanDetails; error?: ApiError }>({ spanId });
  useEffect(() => {
    const controller = new AbortController();
    const timer = setTimeout(() => {
      fetchJson<OtlpTrace>(`/api/v1/traces/${traceId}`, { span: spanId }, controller.signal).then(
        (response) => setStored({ spanId, ...firstSpan(response) }),
        (error: unknown) => {
          if (!controller.signal.aborted && error instanceof ApiError) setStored({ spanId, error });
        },
      );
    }, SELECTION_DELAY_MS);
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [traceId, spanId]);
  const { details, error } = stored.spanId === spanId ? stored : {};
  return { details, error };
}

function firstSpan({ resourceSpans = [] }: OtlpTrace): { details?: SpanDetails } {
  const { resource = {}, scopeSpans = [] } = resourceSpans[0] ?? {};
  const { scope = {}, spans = [] } = scopeSpans[0] ?? {};
  return spans[0] ? { details: { span: spans[0], resource, scope } } : {};
}
