import { Card } from "../../components/card";
import { link } from "../../state/location";
import type { Cause } from "../alerts/types";
import { AttributeTable } from "../explain/attribute-table";
import { EvidenceLinks } from "../explain/evidence-links";
import { EVIDENCE_TITLES } from "../explain/evidence-titles";
import { formatSentence } from "../explain/sentence";

/** The changes that the analysis has found, and the attributes that the affected spans share. */
export function Evidence({ cause: { evidence, attributes, q, comparison } }: { cause: Cause }) {
  if (!evidence.length && !attributes.length) return null;
  return (
    <Card title="Evidence" isFlush>
      <ul class="entries incident-evidence">
        {evidence.map((item) => (
          <li>
            <bdi>{formatSentence(item.text)}</bdi>
            <p class="quiet">{EVIDENCE_TITLES[item.type]}</p>
            {comparison && (
              <EvidenceLinks evidence={item} window={comparison} baseline={{ from: comparison.baseline_from, to: comparison.baseline_to }} />
            )}
          </li>
        ))}
      </ul>
      {attributes.length > 0 && (
        <AttributeTable attributes={attributes} q={q} searchLink={(filter) => link("/traces", { q: filter })} />
      )}
    </Card>
  );
}
