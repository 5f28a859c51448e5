import { CopyButton } from "../../components/copy-button";
import { attributeName } from "../../filter/conditions";
import { LinkedValue, StackTrace } from "../../links/linked-value";
import type { Values } from "../../links/urls";
import type { LogEntry } from "./log-list";
import { recordsLink } from "./selection";
import { isoTime, visibleText } from "./text";

/** Longer values are no useful conditions. */
const MAX_LITERAL_LENGTH = 256;

/** A name, its value, and the name in filters if they can select it. */
type Field = readonly [key: string, value: unknown, name?: string | undefined];

/** The whole message of a record, with its attributes and those of its sender. */
export function LogDetails({ record, showContext }: { record: LogEntry; showContext: (() => void) | undefined }) {
  const { body, line, attributes, resource, isSpanEvent } = record;
  const fieldsOf = (fields: object, scope: string) =>
    Object.entries(fields)
      .sort(([first], [second]) => first.localeCompare(second))
      .map(([key, value]): Field => [key, value, isSpanEvent ? undefined : attributeName(scope, key)]);
  const ids = { trace_id: record.trace_id, span_id: record.span_id };
  const values = { ...ids, "service.name": record.service, ...resource, ...attributes };
  const own: Field[] = [
    ["time", isoTime(record.time)],
    ["service", record.service, "service"],
    ["severity", record.severity_text],
    ["logger", record.scope],
    ["event", record.event, "event"],
    ["trace_id", record.trace_id, "trace_id"],
    ["span_id", record.span_id, "span_id"],
  ];
  return (
    <div class="log-details">
      {body && (
        <pre class="log-text" tabIndex={0}>
          <StackTrace text={visibleText(body)} values={values} />
        </pre>
      )}
      {record.truncated && <p class="warn">This record was too large, and has been cut.</p>}
      {record.reported_time && (
        <p class="warn">This record is listed at its arrival, because its own time is too far from that: {isoTime(record.reported_time)}.</p>
      )}
      <div class="tools">
        {showContext && (
          <button type="button" onClick={showContext}>
            Show context
          </button>
        )}
        {body && <CopyButton text={visibleText(body)} />}
        {line && <CopyButton text={line} label="Copy line" />}
      </div>
      {line && (
        <details>
          <summary>Line as sent</summary>
          <pre class="log-text" tabIndex={0}>
            {visibleText(line)}
          </pre>
        </details>
      )}
      <Fields title="Attributes" fields={fieldsOf(attributes, "log")} values={values} isOpen />
      <Fields title={isSpanEvent ? "Event" : "Record"} fields={own.filter(([, value]) => value)} values={values} isOpen={!isSpanEvent} />
      <Fields title="Resource" fields={fieldsOf(resource, "resource")} values={values} isOpen={false} />
    </div>
  );
}

function Fields({ title, fields, values, isOpen }: { title: string; fields: readonly Field[]; values: Values; isOpen: boolean }) {
  if (!fields.length) return null;
  return (
    <details open={isOpen}>
      <summary>{title}</summary>
      <dl>
        {fields.map(([key, value, name]) => {
          const literal = JSON.stringify(value);
          const canFilter = name && typeof value !== "object" && literal.length <= MAX_LITERAL_LENGTH;
          return (
            <div key={key}>
              <dt>{visibleText(key)}</dt>
              <dd class="log-text">
                <LinkedValue name={key} text={visibleText(typeof value === "string" ? value : literal)} values={{ ...values, [key]: value }} />
              </dd>
              {canFilter && (
                <dd class="log-filters">
                  <a href={recordsLink(`${name} = ${literal}`)} title="Show only records with this value">
                    find
                  </a>
                  <a href={recordsLink(`not ${name} = ${literal}`)} title="Leave out records with this value">
                    exclude
                  </a>
                </dd>
              )}
            </div>
          );
        })}
      </dl>
    </details>
  );
}
