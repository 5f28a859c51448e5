import { useQuery } from "../../api/query";
import type { InstrumentationAnswer, InstrumentationFinding } from "../../api/schemas";
import { Badge } from "../../components/badge";
import { Card } from "../../components/card";
import { EmptyState } from "../../components/empty-state";
import { withCode } from "../../components/inline-code";
import { QueryContent } from "../../components/query-content";
import { plural } from "../../format";
import { link } from "../../state/location";
import { range } from "../../state/range";

/** What is wrong with the spans that a service sends. */
export function ServiceInstrumentation({ service }: { service: string }) {
  const query = useQuery<InstrumentationAnswer>("/api/v1/instrumentation", { ...range.value, service }, { minPauseMs: 30_000 });
  return <QueryContent query={query}>{(answer) => <Findings {...answer} />}</QueryContent>;
}

function Findings({ findings, traces, unsettled_traces, is_sample, meta }: InstrumentationAnswer) {
  let basis = `Spanhouse examined ${is_sample ? "a sample of " : ""}${plural(traces, "trace")}.`;
  if (unsettled_traces) basis += ` It did not look for missing spans in ${unsettled_traces} of them, which may be incomplete.`;
  if (meta.truncated) basis += ` These are the first ${findings.length} of ${meta.total} findings.`;
  if (!findings.length) {
    return (
      <Card>
        <EmptyState icon={traces ? "good" : "traces"} title={traces ? "No findings" : "No traces to examine"}>
          {traces ? basis : `Select a ${is_sample ? "shorter " : ""}time range in which this service sent spans.`}
        </EmptyState>
      </Card>
    );
  }
  return (
    <div class="instrumentation">
      {findings.map((finding) => (
        <Finding key={finding.text} {...finding} />
      ))}
      <small>{basis}</small>
    </div>
  );
}

function Finding({ title, text, count, remedy, example_trace, example_span }: InstrumentationFinding) {
  return (
    <article class="card">
      <div class="card-header">
        <h2>
          {title} {example_trace && <Badge>{plural(count, "span")}</Badge>}
        </h2>
        {example_trace && <a href={link(`/traces/${example_trace}`, { span: example_span ?? "" })}>Example trace</a>}
      </div>
      <div class="card-body">
        <p>{text}</p>
        <p>
          <strong>Remedy:</strong> {withCode(remedy)}
        </p>
      </div>
    </article>
  );
}
