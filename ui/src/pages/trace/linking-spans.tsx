import { useState } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { LinkingSpans as Answer } from "../../api/schemas";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { formatTime } from "../../format";
import { link } from "../../state/location";
import type { Span } from "./trace";

/** The spans that link to a span. Few spans other than producers have any, so for these the user starts the search. */
export function LinkingSpans({ traceId, span }: { traceId: string; span: Span }) {
  const [isOpen, setOpen] = useState(span.kind === "producer");
  const path = isOpen ? `/api/v1/traces/${traceId}/linking-spans` : "";
  const query = useQuery<Answer>(path, { span: span.id }, { refetchOnUpdate: false });
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Linked from</summary>
      {isOpen && <QueryContent query={query}>{(answer) => <Results {...answer} />}</QueryContent>}
    </details>
  );
}

function Results({ spans, meta }: Answer) {
  return (
    <>
      {spans.map(({ trace_id, span_id, service, name, start, error }) => (
        <div key={trace_id + span_id}>
          <a class="linked-trace" href={link(`/traces/${trace_id}`, { span: span_id })}>
            <Name value={`${service}: ${name}`} />
          </a>{" "}
          <span class="quiet">{formatTime(start)}</span> {error && <span class="bad">error</span>}
        </div>
      ))}
      {spans.length === 0 && <p class="quiet">No spans found.</p>}
      {meta.truncated && <p class="quiet">These are the first {spans.length}.</p>}
    </>
  );
}
