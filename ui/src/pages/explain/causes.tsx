import type { Evidence, ExaminedRange, ExplainedCause } from "../../api/schemas";
import { Name } from "../../components/name";
import { formatPercent, plural } from "../../format";
import { link, parameter } from "../../state/location";
import { AttributeTable } from "./attribute-table";
import { EVIDENCE_TITLES } from "./evidence-titles";
import { logsLink } from "./logs-link";
import { formatSentence } from "./sentence";

/** Returns the URL of a page for the examined window. */
type WindowLink = (path: string, parameters?: Record<string, string>) => string;

interface Props {
  causes: readonly ExplainedCause[];
  window: ExaminedRange;
  baseline: ExaminedRange;
}

/** The ranked causes. Their links keep the window that was examined, even if the selected range has moved on. */
export function Causes({ causes, window, baseline }: Props) {
  const to: WindowLink = (path, parameters) => link(path, { range: "", from: window.from, to: window.to, ...parameters });
  const links: Links = { to, logsLink: (evidence) => logsLink(evidence, window, baseline) };
  return (
    <section class="causes" aria-labelledby="causes">
      <h2 id="causes">Causes</h2>
      <ol aria-labelledby="causes">
        {mergeRepetitions(causes).map((cause, index) => (
          <Cause key={cause.service} cause={cause} rank={index + 1} {...links} />
        ))}
      </ol>
    </section>
  );
}

interface DistinctCause extends ExplainedCause {
  /** The later causes that have some of its evidence, because they are the other end of a call. */
  otherEnds: ExplainedCause[];
}

/** Leave each item of evidence only with the first cause that has it. Causes without other evidence are dropped. */
function mergeRepetitions(causes: readonly ExplainedCause[]): DistinctCause[] {
  const distinct: DistinctCause[] = [];
  for (const cause of causes) {
    const owners = cause.evidence.map(({ text }) => distinct.find(({ evidence }) => evidence.some((item) => item.text === text)));
    new Set(owners).forEach((owner) => owner?.otherEnds.push(cause));
    const evidence = cause.evidence.filter((_, index) => !owners[index]);
    if (evidence[0]) distinct.push({ ...cause, evidence, text: owners[0] ? evidence[0].text : cause.text, otherEnds: [] });
  }
  return distinct;
}

interface Links {
  to: WindowLink;
  logsLink: (evidence: Evidence) => string;
}

function Cause({ cause, rank, to, logsLink }: Links & { cause: DistinctCause; rank: number }) {
  const { service, text, evidence, attributes, otherEnds } = cause;
  return (
    <li class="card" data-row>
      <header>
        <h3>
          <span class="quiet">{rank}.</span> <Name value={service} />
        </h3>
        <Score cause={cause} />
        <a href={to("/map", { service })}>Dependencies</a>
      </header>
      {/* The sentence of a cause is that of its strongest evidence, with what the attributes add. */}
      {evidence.map((item, index) => (
        <EvidenceItem key={index} evidence={index ? item : { ...item, text }} isLeading={index === 0} {...{ to, logsLink }} />
      ))}
      {otherEnds.map((other) => (
        <p key={other.service} class="cause-evidence quiet">
          The cause could also be in <Name value={other.service} />, at the other end of these calls. <Score cause={other} />
        </p>
      ))}
      {attributes.length > 0 && <AttributeTable attributes={attributes} q={cause.q} searchLink={(q) => to("/traces", { q })} />}
    </li>
  );
}

function Score({ cause: { score, share } }: { cause: ExplainedCause }) {
  if (!parameter("scores")) return null;
  return (
    <span class="quiet" title="The share is not a probability.">
      Score {score.toFixed(1)}, {formatPercent(share)} of all scores
    </span>
  );
}

function EvidenceItem({ evidence, isLeading, to, logsLink }: Links & { evidence: Evidence; isLeading: boolean }) {
  const { type, text, z, traces, q, examples, baseline_examples } = evidence;
  const [example, baselineExample] = [examples[0], baseline_examples[0]];
  return (
    <div class="cause-evidence">
      <p class={isLeading ? "cause-sentence" : ""}>{formatSentence(text)}</p>
      <p class="quiet">
        {EVIDENCE_TITLES[type]}
        {traces ? ` · ${plural(traces, "trace")}` : ""}
        {z && parameter("scores") ? <span title="Size of the change in standard deviations"> · z = {z.toFixed(1)}</span> : ""}
      </p>
      {(q || example || evidence.logs_q) && (
        <p class="tools">
          {evidence.logs_q && (
            <a class="button" href={logsLink(evidence)}>
              Show logs
            </a>
          )}
          {q && (
            <a class="button" href={to("/traces", { q })} title={q}>
              Find traces
            </a>
          )}
          {example && baselineExample && (
            <a class="button" href={to(`/traces/${example}`, { view: "compare", with: baselineExample })}>
              Compare with baseline
            </a>
          )}
          {example && (
            <span class="tools">
              <span class="quiet">Examples</span>
              {examples.map((id) => (
                <a key={id} href={to(`/traces/${id}`)} aria-label={`Example trace ${id.slice(0, 8)}`}>
                  <code>{id.slice(0, 8)}</code>
                </a>
              ))}
            </span>
          )}
        </p>
      )}
    </div>
  );
}
