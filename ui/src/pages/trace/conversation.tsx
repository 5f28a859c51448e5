import { useMemo } from "preact/hooks";

import "./conversation.css";
import type { Message } from "./messages";
import { type ModelEvent, readModelCall } from "./model-call";
import type { OtlpSpan } from "./otlp";

/** Longer text scrolls, so that the other messages stay in reach. */
const LONG_TEXT = 1500;

/** The model, tokens and messages of a span, if it has any. All content is plain text. */
export function Conversation({ span, records }: { span: OtlpSpan; records: readonly ModelEvent[] }) {
  const call = useMemo(() => readModelCall(span, records), [span, records.length]);
  if (!call) return null;
  const { facts, input, output, isIncomplete } = call;
  return (
    <details class="conversation" open>
      <summary>Conversation</summary>
      <dl>
        {facts.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      {isIncomplete && (
        <p class="notice caution">
          Messages are incomplete or invalid. Spanhouse stores 2 MiB of each attribute, and the sender can limit their length and number.
        </p>
      )}
      <Messages title="Input" messages={input} />
      <Messages title="Output" messages={output} />
      {input.length + output.length === 0 && !isIncomplete && (
        <p class="quiet">
          No messages were found in the GenAI conventions. OpenTelemetry's instrumentations record them with{" "}
          <code>OTEL_INSTRUMENTATION_GENAI_CAPTURE_MESSAGE_CONTENT=span_only</code>. Older instrumentations need the value{" "}
          <code>true</code>, and send messages as logs.
        </p>
      )}
    </details>
  );
}

function Messages({ title, messages }: { title: string; messages: readonly Message[] }) {
  if (messages.length === 0) return null;
  return (
    <>
      <h3>{title}</h3>
      <ol aria-label={title}>
        {messages.map(({ role, parts }) => (
          <li data-role={role}>
            <strong>{role}</strong>
            {parts.map(({ label, text }) => (
              <>
                {label && <div class="quiet">{label}</div>}
                <p dir="auto" tabIndex={text.length > LONG_TEXT ? 0 : undefined}>
                  {text}
                </p>
              </>
            ))}
          </li>
        ))}
      </ol>
    </>
  );
}
