import { attributeText, attributeValues, type KeyValue } from "../pages/trace/otlp";
import { parseStacks, STACKS_ATTRIBUTE } from "./parse";
import { StackRow } from "./stack-row";

/** The sampled stacks of a span, if it has any. An attribute in another format is shown as it is. */
export function SpanStacks({ attributes, resource }: { attributes: KeyValue[]; resource: KeyValue[] | undefined }) {
  const text = attributeText(attributes, STACKS_ATTRIBUTE);
  if (!text) return null;
  const stacks = parseStacks(text);
  const totalNs = stacks.reduce((sum, stack) => sum + stack.duration_ns, 0);
  return (
    <details open>
      <summary>Slow code</summary>
      {stacks.length === 0 && <pre>{text}</pre>}
      {stacks.map((stack, rank) => (
        <StackRow key={rank} stack={stack} totalNs={totalNs} resource={attributeValues(resource)} isOpen={rank === 0} />
      ))}
    </details>
  );
}
