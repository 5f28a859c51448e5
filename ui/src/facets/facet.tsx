import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { ANALYZE_PATH, type Analysis, MIN_PAUSE_MS, type Signal } from "../analyze/query";
import { type QueryResult, useQuery } from "../api/query";
import type { CountsAnswer } from "../api/schemas";
import { withLineBreaks } from "../components/name";
import { Placeholder } from "../components/placeholder";
import { QueryContent } from "../components/query-content";
import { joinConditions } from "../filter/conditions";
import { extractValues, withValues } from "../filter/values";
import { displayName, formatCount } from "../format";
import { COUNTS_PATH } from "../pages/logs/histogram";
import type { Selection } from "../pages/logs/selection";
import { SEVERITIES, SEVERITY_NAMES, type Severity } from "../pages/logs/severity";
import { visibleText } from "../pages/logs/text";
import { setParameters } from "../state/location";
import { range } from "../state/range";

const FEW_VALUES = 8;
export const MAX_VALUES = 100;

interface FacetProps {
  signal: Signal;
  title?: string;
  /** As filters write it. */
  name: string;
  selection: Selection;
  /** The counts of the selection by this name, if they are loaded anyway. */
  known?: QueryResult<CountsAnswer>;
  isOpen?: boolean;
  /** Set for a facet that the user has added. */
  remove?: () => void;
}

/** The counts leave out the facet's own condition, so that further values can be added to it. */
export function Facet({ signal, name, title = visibleText(name), selection, known, isOpen: opensAtFirst = false, remove }: FacetProps) {
  const { literals, others } = extractValues(selection.q, name);
  const [isOpen, setOpen] = useState(opensAtFirst || literals.length > 0);
  const [limit, setLimit] = useState(FEW_VALUES);
  const parameters = { ...range.value, ...selection, q: joinConditions(others), group_by: name, limit: MAX_VALUES };
  const shared = literals.length ? undefined : known;
  const [path, minPauseMs] = signal === "logs" ? [COUNTS_PATH, 0] : [ANALYZE_PATH, MIN_PAUSE_MS];
  const own = useQuery<CountsAnswer | Analysis>(isOpen && !shared ? path : "", parameters, { minPauseMs });
  const query: typeof own = shared ?? { ...own, data: own.data ?? known?.data };
  const toggle = (literal: string) => {
    const next = literals.includes(literal) ? literals.filter((other) => other !== literal) : [...literals, literal];
    setParameters({ q: withValues(selection.q, name, next, signal) });
  };
  const list = (answer: CountsAnswer | Analysis) => {
    const { meta } = answer;
    const present = countedValues(answer).flatMap(({ literal, value, total }) => (literal ? { literal, text: value ?? "", total } : []));
    if (name === "severity") present.sort((a, b) => severityRank(a.text) - severityRank(b.text));
    const absent = literals.filter((literal) => !present.some((value) => value.literal === literal));
    const values = [...present, ...absent.map((literal) => ({ literal, text: literal.replace(/^"|"$/g, ""), total: 0 }))];
    const visibleValues = values.filter(({ literal }, index) => index < limit || literals.includes(literal));
    return (
      <>
        {visibleValues.map(({ literal, text, total }) => (
          <Value key={literal} isChecked={literals.includes(literal)} toggle={() => toggle(literal)}>
            <bdi title={text}>{(name === "severity" && SEVERITIES[text as Severity]?.title) || displayName(visibleText(text))}</bdi>{" "}
            <small class="quiet">{total || !meta.truncated ? `${meta.sampling ? "≈ " : ""}${formatCount(Math.round(total))}` : ""}</small>
          </Value>
        ))}
        {values.length === 0 && <p class="quiet">No values</p>}
        {values.length > visibleValues.length ? (
          <button type="button" class="plain quiet" onClick={() => setLimit(Infinity)}>
            Show {values.length - visibleValues.length} more
          </button>
        ) : (
          meta.truncated && <p class="quiet">Rarer values are left out.</p>
        )}
      </>
    );
  };
  return (
    <details open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{withLineBreaks(title)}</summary>
      {isOpen && query.error && <p class="quiet">The values could not be counted{query.error.parameter === "group_by" ? `: ${query.error.detail}` : "."}</p>}
      {isOpen && !query.error && (
        <QueryContent query={query} placeholder={<Placeholder height={84} />} showsWarnings={false}>
          {list}
        </QueryContent>
      )}
      {remove && (
        <button type="button" class="plain quiet" aria-label={`Remove the facet ${title}`} onClick={remove}>
          Remove
        </button>
      )}
    </details>
  );
}

function countedValues(answer: CountsAnswer | Analysis) {
  if (!("measures" in answer)) return answer.groups;
  return answer.groups.map(({ literals, keys, values }) => ({ literal: literals[0], value: keys[0], total: values[0] ?? 0 }));
}

const severityRank = (name: string) => SEVERITY_NAMES.indexOf(name as Severity);

export function Value({ isChecked, toggle, children }: { isChecked: boolean; toggle: () => void; children: ComponentChildren }) {
  return (
    <label>
      <input type="checkbox" checked={isChecked} onChange={toggle} />
      {children}
    </label>
  );
}
