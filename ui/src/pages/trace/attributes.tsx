import { link } from "../../state/location";
import { withLineBreaks } from "../../components/name";
import { attributeCondition } from "../../filter/conditions";
import { LinkedValue } from "../../links/linked-value";
import type { Values } from "../../links/urls";
import { useFile } from "./file-context";
import { type KeyValue, attributeValues, formatValue } from "./otlp";

interface Props {
  title: string;
  attributes: readonly KeyValue[] | undefined;
  /** How many were dropped. */
  dropped?: number | undefined;
  /** The scope of the attributes in filters. Without it, values do not link to matching traces. */
  scope?: "span" | "resource";
  /** Other attributes that URL templates can use, such as those of the resource. */
  inherited?: Values;
  isCollapsed?: boolean;
}

export function Attributes({ title, attributes = [], dropped = 0, scope, inherited, isCollapsed = false }: Props) {
  const isStored = !useFile();
  if (attributes.length === 0 && dropped === 0) return null;
  const sorted = attributes.toSorted((first, second) => first.key.localeCompare(second.key));
  const values = { ...inherited, ...attributeValues(attributes) };
  return (
    <details open={!isCollapsed}>
      <summary>
        {title} <span class="quiet">{attributes.length}</span>
      </summary>
      <dl>
        {sorted.map(({ key, value }) => (
          <div key={key}>
            <dt>{withLineBreaks(key)}</dt>
            <dd>
              <LinkedValue name={key} text={formatValue(value)} values={values} />
              {isStored && scope && value && (
                <a
                  class="find"
                  href={link("/traces", { q: attributeCondition(scope, key, value) })}
                  title="Find traces with this value"
                >
                  find
                </a>
              )}
            </dd>
          </div>
        ))}
      </dl>
      {dropped > 0 && <p class="quiet">{dropped} more were dropped by the sender or the store.</p>}
    </details>
  );
}
