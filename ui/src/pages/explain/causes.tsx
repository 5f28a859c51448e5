import type { Evidence, ExplainedCause } from "../../api/schemas";
import { Card } from "../../components/card";
import { Name } from "../../components/name";
import { formatPercent, plural } from "../../format";
import { parameter } from "../../state/location";
import { AttributeTable } from "./attribute-table";
import { EvidenceLinks, type Periods, linkDuring } from "./evidence-links";
import { EVIDENCE_TITLES } from "./evidence-titles";
import { formatSentence } from "./sentence";

/** The ranked causes. */
export function Causes({ causes, ...periods }: Periods & { causes: readonly ExplainedCause[] }) {
  return (
    <section class="causes" aria-labelledby="causes">
      <h2 id="causes">Causes</h2>
      <ol aria-labelledby="causes">
        {mergeRepetitions(causes).map((cause, index) => (
          <Cause key={cause.service} cause={cause} rank={index + 1} {...periods} />
        ))}
      </ol>
    </section>
  );
}

/** What has become better, so that people can confirm a fix. */
export function Improvements({ improvements, ...periods }: Periods & { improvements: readonly Evidence[] }) {
  return (
    <Card title="Improvements" class="improvements">
      {improvements.map((item) => (
        <EvidenceItem key={item.text} evidence={item} isLeading={false} {...periods} />
      ))}
    </Card>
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

function Cause({ cause, rank, ...periods }: Periods & { cause: DistinctCause; rank: number }) {
  const { service, shared, text, evidence, attributes, otherEnds } = cause;
  return (
    <li class="card" data-row>
      <header>
        <h3>
          <span class="quiet">{rank}.</span> <Name value={service} />
        </h3>
        {shared && (
          <a href={linkDuring(periods.window, `/services/${encodeURIComponent(shared.services[0] ?? service)}`, { view: "instances" })}>
            <Name value={shared.text} />
          </a>
        )}
        <Score cause={cause} />
        <a href={linkDuring(periods.window, "/map", { service })}>Dependencies</a>
      </header>
      {/* The sentence of a cause is that of its strongest evidence, with what the attributes add. */}
      {evidence.map((item, index) => (
        <EvidenceItem key={index} evidence={index ? item : { ...item, text }} isLeading={index === 0} {...periods} />
      ))}
      {otherEnds.map((other) => (
        <p key={other.service} class="cause-evidence quiet">
          The cause could also be in <Name value={other.service} />, at the other end of these calls. <Score cause={other} />
        </p>
      ))}
      {attributes.length > 0 && <AttributeTable attributes={attributes} q={cause.q} searchLink={(q) => linkDuring(periods.window, "/traces", { q })} />}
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

function EvidenceItem({ evidence, isLeading, ...periods }: Periods & { evidence: Evidence; isLeading: boolean }) {
  const { type, text, z, traces } = evidence;
  return (
    <div class="cause-evidence">
      <p class={isLeading ? "cause-sentence" : ""}>{formatSentence(text)}</p>
      <p class="quiet">
        {EVIDENCE_TITLES[type]}
        {traces ? ` · ${plural(traces, "trace")}` : ""}
        {z && parameter("scores") ? <span title="Size of the change in standard deviations"> · z = {z.toFixed(1)}</span> : ""}
      </p>
      <EvidenceLinks evidence={evidence} {...periods} />
    </div>
  );
}
