import { Name } from "../components/name";
import { isTraceFilter } from "../filter/conditions";
import { withCondition } from "../filter/values";
import { setParameters } from "../state/location";
import { measureTitle, parseMeasure } from "./measures";
import type { Analysis, AnalysisParameters } from "./query";
import { SORT } from "./result";

/** An attribute of the span or record itself, with its key in the first group. Fields have no dot. */
const DIRECT_ATTRIBUTE = /^(?:span\.|log\.|(?!root\.|trace\.|resource\.)(?=.*\.))(.+)$/s;

/** Says which attributes most spans or records lack, and offers to take them from the trace. */
export function MissingAttributes({ parameters, answer }: { parameters: AnalysisParameters; answer: Analysis }) {
  const { group_by, groups, total } = answer;
  const measures = answer.measures.map(({ name }) => name);
  const lacking = (index: number) => groups.reduce((sum, { keys, n }) => sum + (keys[index] === null ? n : 0), 0);
  const grouped = group_by.filter((_, index) => lacking(index) > total.n / 2);
  const measured = measures.filter((_, index) => total.n > 0 && !total.values[index]).map((name) => parseMeasure(name)[1]);
  const { signal = "spans", q = "" } = parameters;
  const nouns = signal === "logs" ? "records" : "spans";
  return [...new Set([...grouped, ...measured])].map((name) => {
    const [, key] = DIRECT_ATTRIBUTE.exec(name) ?? [];
    if (!key) return null;
    const rename = (measure: string) => measure.replace(`(${name})`, () => `(trace.${key})`);
    const takeFromTrace = () =>
      setParameters({
        group_by: group_by.map((other) => (other === name ? `trace.${key}` : other)).join(","),
        measure: measures.map(rename),
        ...(parameters.sort && { [SORT]: measureTitle(rename(parameters.sort)) + (parameters.order ? "!" : "") }),
      });
    const require = () => setParameters({ q: withCondition(q, `${name} exists`, signal) });
    return (
      <p key={name} class="notice history tools">
        <span>
          Most of these {nouns} have no value for <Name value={name} />.
        </span>
        <button type="button" onClick={takeFromTrace}>
          Take it from any span of the trace
        </button>
        {grouped.includes(name) && !isTraceFilter(q) && (
          <button type="button" onClick={require}>
            Only {nouns} that have it
          </button>
        )}
      </p>
    );
  });
}
