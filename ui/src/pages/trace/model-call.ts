/** Collects what a span, its events and its log records say about a model, an agent or a tool. */
import type { LogRecord } from "../../api/schemas";
import { INPUT_TOKENS, MODEL_PROVIDER, OUTPUT_TOKENS } from "../../conventions";
import { type Fields, type Message, decode, field, isFields, readMessage, readMessages } from "./messages";
import { toList, toText, toolCall, toolResult } from "./messages";
import { type OtlpSpan, attributeValues } from "./otlp";

export type ModelEvent = Pick<LogRecord, "event" | "attributes" | "truncated">;

export interface ModelCall {
  facts: [name: string, value: string][];
  input: Message[];
  output: Message[];
  /** Whether the store or the sender has shortened the messages. */
  isIncomplete: boolean;
}

/** The current name of OpenTelemetry comes first, and those of OpenInference last. */
const FACTS = {
  Model: ["gen_ai.response.model", "gen_ai.request.model", "llm.model_name", "embedding.model_name", "reranker.model_name"],
  Provider: [...MODEL_PROVIDER, "llm.provider", "llm.system"],
  Agent: ["gen_ai.agent.name"],
  Tool: ["gen_ai.tool.name"],
  "Input tokens": [...INPUT_TOKENS, "llm.token_count.prompt"],
  "Cached input tokens": ["gen_ai.usage.cache_read.input_tokens", "llm.token_count.prompt_details.cache_read"],
  "Output tokens": [...OUTPUT_TOKENS, "llm.token_count.completion"],
  "Reasoning tokens": ["gen_ai.usage.reasoning.output_tokens", "llm.token_count.completion_details.reasoning"],
  "Finish reason": ["gen_ai.response.finish_reasons", "llm.finish_reason"],
};
/** What the store puts in the place of the middle of a value that is too large. */
const OMISSION = /\[… \d+ bytes left out …\]/;
const CONTENT_KEY = /^gen_ai\.((in|out)put\.messages|system_instructions|(prompt|completion)(\.\d+\..*)?|tool\.call\.(arguments|result))$/;
const OPEN_INFERENCE_KEY = /^llm\.(in|out)put_messages\.\d+\.message\./;
const INPUT_EVENT = /^gen_ai\.(system|user|assistant|tool)\.message$/;
const OUTPUT_EVENT = /^gen_ai\.choice$/;

/** Return whether an attribute is a part of the conversation. */
export const isContent = (key: string): boolean => CONTENT_KEY.test(key) || OPEN_INFERENCE_KEY.test(key);

export function readModelCall(span: OtlpSpan, records: readonly ModelEvent[]): ModelCall | undefined {
  const spanEvents = (span.events ?? []).map(({ name = "", attributes }) => ({
    event: name,
    attributes: attributeValues(attributes),
    truncated: false,
  }));
  const events = [...records, ...spanEvents].filter((event) => eventName(event).startsWith("gen_ai."));
  // A sender can repeat the same content in several places.
  const sources = [...events.map(({ attributes }) => attributes), attributeValues(span.attributes)];
  const fields: Fields = Object.fromEntries(sources.flatMap(Object.entries));
  const get = (name: string) => fields[`gen_ai.${name}`];
  const conversation = (current: string, previous: string, event: RegExp, role: string) => {
    // `gen_ai.prompt.name` is no message.
    const content = Object.fromEntries(Object.entries(fields).filter(([key]) => isContent(key)));
    const forms = [
      readMessages(get(current) ?? field(content, `gen_ai.${previous}`), role),
      readMessages(openInferenceMessages(content, `llm.${current.replace(".", "_")}`), role),
      ...[spanEvents, records].map((source) => eventMessages(source, event)),
    ];
    return forms.find((messages) => messages.some(({ parts }) => parts.length)) ?? [];
  };
  const input = [...readMessages(get("system_instructions"), "system"), ...conversation("input.messages", "prompt", INPUT_EVENT, "user")];
  const output = conversation("output.messages", "completion", OUTPUT_EVENT, "assistant");

  const call = { name: get("tool.name"), id: get("tool.call.id"), arguments: get("tool.call.arguments") };
  const result = get("tool.call.result");
  if (call.arguments != null) input.push({ role: "assistant", parts: [toolCall(call)], finishReason: "" });
  if (result != null) output.push({ role: "tool", parts: [toolResult(call.id, result)], finishReason: "" });

  const facts = Object.entries(FACTS).flatMap(([name, keys]): ModelCall["facts"] => {
    const fallback = name === "Finish reason" ? output.flatMap(({ finishReason }) => finishReason || []) : [];
    const text = toList(decode(keys.map((key) => fields[key]).find((value) => value != null) ?? fallback)).map(toText).join(", ");
    return text ? [[name, text]] : [];
  });
  if (facts.length + input.length + output.length === 0) return undefined;
  const hasCutText = Object.entries(fields).some(([key, value]) => isContent(key) && OMISSION.test(toText(value)));
  // Numbered messages can exceed the sender's limit on the number of attributes.
  const hasLostMessages = !!span.droppedAttributesCount && Object.keys(fields).some((key) => /^(gen_ai\.prompt|llm\.input_messages)\.\d/.test(key));
  const isMarked = events.some(({ truncated }) => truncated) || [...input, ...output].some(({ isCut }) => isCut);
  return { facts, input, output, isIncomplete: hasCutText || hasLostMessages || isMarked };
}

/** OpenInference flattens messages like earlier conventions, but names each item of a list: `tool_calls.0.tool_call.id`. */
function openInferenceMessages(content: Fields, name: string): unknown {
  const plainKey = (key: string) => key.replace(/(\.\d+)\.(message|message_content|tool_call)(?=\.)/g, "$1").replace(".contents.", ".parts.");
  return field(Object.fromEntries(Object.entries(content).map(([key, value]) => [plainKey(key), value])), name);
}

const eventName = ({ event, attributes }: ModelEvent) => event || toText(attributes["event.name"]);

/** Earlier conventions have an event for each message. The members of its body are stored as attributes. */
function eventMessages(events: readonly ModelEvent[], name: RegExp): Message[] {
  return events.flatMap((event) => {
    const match = name.exec(eventName(event));
    const body = decode(event.attributes["gen_ai.event.content"]) ?? event.attributes;
    return match ? readMessage(isFields(body) ? body : { content: body }, match[1] ?? "assistant") : [];
  });
}
