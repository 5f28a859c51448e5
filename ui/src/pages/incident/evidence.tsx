import { Card } from "../../components/card";
import { link } from "../../state/location";
import type { Cause } from "../alerts/types";
import { AttributeTable } from "../explain/attribute-table";
import { EVIDENCE_TITLES } from "../explain/evidence-titles";
import { logsLink } from "../explain/logs-link";
import { formatSentence } from "../explain/sentence";

/** The changes that the analysis has found, and the attributes that the affected spans share. */
export function Evidence({ cause: { evidence, attributes, q, comparison } }: { cause: Cause }) {
  if (!evidence.length && !attributes.length) return null;
  return (
    <Card title="Evidence" isFlush>
      <ul class="entries incident-evidence">
        {evidence.map((item) => (
          <li>
            <bdi>{formatSentence(item.text)}</bdi>{" "}
            {item.logs_q && comparison && (
              <a href={logsLink(item, comparison, { from: comparison.baseline_from, to: comparison.baseline_to })}>Show logs</a>
            )}
            <p class="quiet">{EVIDENCE_TITLES[item.type]}</p>
          </li>
        ))}
      </ul>
      {attributes.length > 0 && (
        <AttributeTable attributes={attributes} q={q} searchLink={(filter) => link("/traces", { q: filter })} />
      )}
    </Card>
  );
}
