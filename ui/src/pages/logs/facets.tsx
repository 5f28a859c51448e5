import { useAttributes } from "../../analyze/choices";
import type { QueryResult } from "../../api/query";
import type { CountsAnswer } from "../../api/schemas";
import { Facet, MAX_VALUES, Value } from "../../facets/facet";
import { Facets } from "../../facets/facets";
import { attributeName } from "../../filter/conditions";
import { setParameters } from "../../state/location";
import { FAILED_TRACES, type Selection } from "./selection";
import { visibleText } from "./text";

const MAX_ATTRIBUTES = 12;

/** `counts`: the selection by severity. */
export function LogFacets({ selection, counts }: { selection: Selection; counts: QueryResult<CountsAnswer> }) {
  const common = { signal: "logs", selection } as const;
  const { data } = useAttributes("logs");
  // Attributes with many values, such as ids, make no useful facets.
  const attributes = (data?.attributes ?? [])
    .filter(({ name, values }) => values > 1 && values <= MAX_VALUES && !/^(service\.name|(level|time|timestamp)$|code\.|exception\.(?!type)|telemetry\.|process\.)/.test(name))
    .slice(0, MAX_ATTRIBUTES);
  const { traces = "" } = selection;
  return (
    <Facets {...common}>
      <Facet title="Severity" name="severity" {...common} known={counts} isOpen />
      <Facet title="Service" name="service" {...common} isOpen />
      <details open>
        <summary>Traces</summary>
        {[...new Set([FAILED_TRACES, traces || FAILED_TRACES])].map((filter) => (
          <Value key={filter} isChecked={traces === filter} toggle={() => setParameters({ traces: traces === filter ? "" : filter })}>
            <bdi title={filter}>{filter === FAILED_TRACES ? "Only failed traces" : filter}</bdi>
          </Value>
        ))}
      </details>
      <div>
        {attributes.map(({ scope, name }) => (
          <Facet key={`${scope} ${name}`} title={visibleText(name)} name={attributeName(scope, name)} {...common} />
        ))}
      </div>
    </Facets>
  );
}
