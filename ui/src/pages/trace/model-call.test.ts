import { expect, test } from "vitest";

import { readModelCall } from "./model-call";
import type { OtlpSpan } from "./otlp";

const attributes = (values: Record<string, string>) =>
  Object.entries(values).map(([key, stringValue]) => ({ key: `gen_ai.${key}`, value: { stringValue } }));
const read = (span: Partial<OtlpSpan>) => readModelCall({ traceId: "", spanId: "", ...span }, []);

function lines(span: Partial<OtlpSpan>): string[] {
  const { input, output } = read(span)!;
  return [...input, ...output].flatMap(({ role, parts }) => parts.map(({ label, text }) => `${role}|${label}|${text}`));
}

test.each<[Record<string, string>, string[]]>([
  [{ system_instructions: '[{"type":"text","content":"Be brief"}]' }, ["system||Be brief"]],
  [{ prompt: '[{"role":"user","content":[{"type":"text","text":"Hi"}]}]', completion: "Hello" }, ["user||Hi", "assistant||Hello"]],
  [{ "prompt.10.content": "b", "prompt.2.content": "a", "prompt.2.role": "system" }, ["system||a", "user||b"]],
  [{ "completion.0.tool_calls.0.name": "f", "completion.0.tool_calls.0.arguments": "{}" }, ["assistant|Tool call f|{}"]],
  [{ "tool.name": "f", "tool.call.arguments": "1", "tool.call.result": "2" }, ["assistant|Tool call f|1", "tool|Tool result|2"]],
  [{ "input.messages": '[{"role":"user","parts":[{"type":"uri","uri":"x"}]}]' }, ['user|uri|{\n  "uri": "x"\n}']],
  [{ completion: '{"answer":4}' }, ['assistant||{\n  "answer": 4\n}']],
  [{ "input.messages": "[{'role': 'user'}]" }, ["user||[{'role': 'user'}]"]],
  [{ "input.messages": '[{"role":"user","content":"a]\\\\\\u00' }, ["user||a]\\"]],
  [{ completion: '{"message":"ok","score":3}' }, ['assistant||{\n  "message": "ok",\n  "score": 3\n}']],
  [{ completion: '{"id":9007199254740993}' }, ['assistant||{\n  "id": "9007199254740993"\n}']],
  [{ "tool.call.result": '["\\u6771 \\\\u6771 \\u0022"]' }, ['tool|Tool result|["東 \\\\u6771 \\u0022"]']],
  [{ "output.messages": '[{"role":"assistant","parts":[{"type":"thinking","content":"a\\nb"}]}]' }, ["assistant|thinking|a\nb"]],
  [{ "prompt.name": "greeting", system: "openai" }, []],
])("messages of %j", (values, expected) => {
  expect(lines({ attributes: attributes(values) })).toEqual(expected);
});

test("JSON that is cut anywhere keeps its text and is marked", () => {
  const json = JSON.stringify(["first", 'a "b"\n'].map((content) => ({ role: "user", parts: [{ type: "text", content }] })));
  for (let length = json.indexOf("first") + 5; length < json.length; length++) {
    const span = { attributes: attributes({ "input.messages": json.slice(0, length) }) };
    expect(lines(span).join()).toContain("first");
    expect(read(span)!.isIncomplete).toBe(true);
  }
});

test("numbered messages are marked if they were cut or dropped", () => {
  const isIncomplete = (text: string, droppedAttributesCount = 0) =>
    read({ attributes: attributes({ "prompt.0.content": text }), droppedAttributesCount })!.isIncomplete;
  expect([isIncomplete("Hi"), isIncomplete("Hi", 2), isIncomplete("Hi[… 9 bytes left out …]!")]).toEqual([false, true, true]);
});

test("span events and structured values contain messages", () => {
  const message = { kvlistValue: { values: [{ key: "content", value: { stringValue: "Hi" } }] } };
  const input = { key: "gen_ai.input.messages", value: { arrayValue: { values: [message] } } };
  const events = [
    { name: "gen_ai.client.inference.operation.details", attributes: [input] },
    { name: "gen_ai.choice", attributes: attributes({ "event.content": '{"message":{"content":"Hello"}}' }) },
  ];
  expect(lines({ events })).toEqual(["user||Hi", "assistant||Hello"]);
});

test("an event keeps an answer in JSON", () => {
  const events = [{ name: "gen_ai.choice", attributes: [{ key: "message", value: { stringValue: '{"answer":4}' } }] }];
  expect(lines({ events })).toEqual(['assistant||{"answer":4}']);
});

test("other spans have no conversation", () => {
  expect(read({ attributes: attributes({ "conversation.id": "7" }) })).toBeUndefined();
});

test("OpenInference has a model, tokens and messages", () => {
  const values = {
    model_name: "small",
    provider: "azure",
    system: "openai",
    "token_count.prompt": "7",
    "token_count.prompt_details.cache_read": "4",
    "token_count.completion": "2",
    "input_messages.0.message.role": "system",
    "input_messages.0.message.content": "Be brief",
    "input_messages.1.message.role": "user",
    "input_messages.1.message.contents.0.message_content.type": "text",
    "input_messages.1.message.contents.0.message_content.text": "Hi",
    "output_messages.0.message.tool_calls.0.tool_call.id": "c1",
    "output_messages.0.message.tool_calls.0.tool_call.function.name": "f",
    "output_messages.0.message.tool_calls.0.tool_call.function.arguments": "{}",
  };
  const span = { attributes: Object.entries(values).map(([key, stringValue]) => ({ key: `llm.${key}`, value: { stringValue } })) };
  expect(read(span)!.facts.map(([, value]) => value)).toEqual(["small", "azure", "7", "4", "2"]);
  expect(lines(span)).toEqual(["system||Be brief", "user||Hi", "assistant|Tool call f (c1)|{}"]);
});
