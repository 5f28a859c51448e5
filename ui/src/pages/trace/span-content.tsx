import { formatDuration } from "../../format";
import { StackTrace } from "../../links/linked-value";
import type { Values } from "../../links/urls";
import { STACKS_ATTRIBUTE } from "../../stacks/parse";
import { SpanStacks } from "../../stacks/span-stacks";
import { link } from "../../state/location";
import { useFile } from "./file-context";
import { Attributes } from "./attributes";
import { isContent } from "./model-call";
import type { SpanDetails } from "./span-details";
import { type OtlpEvent, type OtlpLink, attributeText, attributeValues } from "./otlp";

/** Events, attributes and links of a span, with its resource and instrumentation scope. */
export function SpanContent({ details: { span, resource, scope }, start }: { details: SpanDetails; start: bigint }) {
  const { events = [], links = [], attributes = [] } = span;
  const ordinary = attributes.filter(({ key }) => !isContent(key) && key !== STACKS_ATTRIBUTE);
  const ids = { trace_id: span.traceId, span_id: span.spanId };
  const values = { ...ids, ...attributeValues(resource.attributes), ...attributeValues(ordinary) };
  const file = useFile();
  const linkTo = ({ traceId, spanId }: OtlpLink) =>
    file?.traceIds.has(traceId) ? link("/traces/file", { trace: traceId, span: spanId }) : link(`/traces/${traceId}`, { span: spanId });
  return (
    <>
      <SpanStacks attributes={attributes} resource={resource.attributes} />
      {events.map((event, index) => (
        <SpanEvent key={index} event={event} start={start} values={values} />
      ))}
      {(span.droppedEventsCount ?? 0) > 0 && <p class="quiet">{span.droppedEventsCount} more events were dropped.</p>}
      <Attributes title="Attributes" scope="span" attributes={ordinary} inherited={values} dropped={span.droppedAttributesCount} />
      <Attributes title="Messages as sent" attributes={attributes.filter(({ key }) => isContent(key))} isCollapsed />
      {links.length > 0 && (
        <details open>
          <summary>
            Links <span class="quiet">{links.length}</span>
          </summary>
          {links.map((spanLink) => (
            <div key={`${spanLink.traceId}${spanLink.spanId}`}>
              <a class="linked-trace" href={linkTo(spanLink)}>
                <code>{spanLink.traceId}</code>
              </a>
              <Attributes title="Link attributes" attributes={spanLink.attributes} inherited={values} />
            </div>
          ))}
        </details>
      )}
      <Attributes title="Resource" scope="resource" attributes={resource.attributes} inherited={values} isCollapsed />
      {scope.name && (
        <p class="quiet">
          Recorded by {scope.name} {scope.version}
        </p>
      )}
    </>
  );
}

/** An event of a span. Exceptions include their stack trace. */
function SpanEvent({ event, start, values }: { event: OtlpEvent; start: bigint; values: Values }) {
  const exceptionAttribute = (key: string) => attributeText(event.attributes, `exception.${key}`);
  const otherAttributes = event.attributes?.filter(({ key }) => !key.startsWith("exception."));
  const isConversation = event.name?.startsWith("gen_ai.") ?? false;
  const isException = event.name === "exception";
  return (
    <section class={isException ? "event exception" : "event"}>
      <h3>
        {isException ? exceptionAttribute("type") || "Exception" : event.name}{" "}
        <span class="quiet">at {formatDuration(Math.max(0, Number(BigInt(event.timeUnixNano ?? 0) - start)))}</span>
      </h3>
      {exceptionAttribute("message") && <p>{exceptionAttribute("message")}</p>}
      {exceptionAttribute("stacktrace") && (
        <pre tabIndex={0}>
          <StackTrace text={exceptionAttribute("stacktrace")} values={values} />
        </pre>
      )}
      <Attributes title="Attributes" attributes={otherAttributes} inherited={values} dropped={event.droppedAttributesCount} isCollapsed={isConversation} />
    </section>
  );
}
