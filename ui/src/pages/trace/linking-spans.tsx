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
  const [within, setWithin] = useState("1h");
  const path = isOpen ? `/api/v1/traces/${traceId}/linking-spans` : "";
  const query = useQuery<Answer>(path, { span: span.id, within }, { refetchOnUpdate: false });
  const searchLonger = within === "1h" ? () => setWithin("24h") : undefined;
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Linked from</summary>
      {isOpen && (
        <QueryContent query={query}>{(answer) => <Results {...answer} searchLonger={searchLonger} />}</QueryContent>
      )}
    </details>
  );
}

function Results({ spans, meta, searchLonger }: Answer & { searchLonger: (() => void) | undefined }) {
  const { from, to } = meta.effective!;
  const endsInPast = Number(to) / 1e6 < Date.now();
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
      <p class="quiet">
        {spans.length === 0 && "No spans found. "}
        {meta.truncated && `These are the first ${spans.length}. `}
        Searched from {formatTime(from)} to {endsInPast ? formatTime(to) : "now"}.{" "}
        {endsInPast && searchLonger && (
          <button type="button" onClick={searchLonger}>
            Search 24 hours
          </button>
        )}
      </p>
    </>
  );
}
