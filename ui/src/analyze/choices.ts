/** The names and measures that the pickers offer. */
import { useMemo } from "preact/hooks";

import { useQuery } from "../api/query";
import type { AttributesAnswer } from "../api/schemas";
import type { Choice } from "../components/picker";
import { LOG_SCHEMA, SPAN_SCHEMA } from "../filter/schemas";
import { attributeOptions, fieldOptions, traceOptions } from "../filter/suggestions";
import { range } from "../state/range";
import { measureTitle } from "./measures";
import type { Signal } from "./query";

const UNGROUPED_FIELDS = ["duration", "body", "span_id"];
export const ATTRIBUTE_KEY = { value: "attribute_key", text: "attribute_key", description: "a group for each attribute" } satisfies Choice;
const FUNCTIONS = ["sum", "avg", "max", "p50", "p95", "p99"];
/** The API does not list the types of attributes. These names suggest a quantity. */
const QUANTITY = /tokens|size|length|bytes|count|rows|amount|total|price|cost|duration|_ms\b/i;

export function useAttributes(signal: Signal | undefined) {
  const parameters = { ...range.value, signal, limit: 500 };
  return useQuery<AttributesAnswer>(signal ? "/api/v1/attributes" : "", parameters, { refetchOnUpdate: false });
}

/** Return the fields and attributes of a signal, then those of its traces. Undefined until they are loaded. */
export function useNames(signal: Signal, isNeeded = true): Choice[] | undefined {
  const spans = useAttributes(isNeeded ? "spans" : undefined);
  const logs = useAttributes(isNeeded && signal === "logs" ? "logs" : undefined);
  const { data, error } = signal === "logs" ? logs : spans;
  return useMemo(() => {
    if (!data && !error) return undefined;
    const fields = fieldOptions(signal === "logs" ? LOG_SCHEMA : SPAN_SCHEMA).filter(({ text }) => !UNGROUPED_FIELDS.includes(text));
    return [...fields, ...attributeOptions(data), ...traceOptions(spans.data)];
  }, [data, error, spans.data]);
}

/** Return the measures of a signal with some names, the most probable first. */
export function measureChoices(signal: Signal, names: readonly Choice[]): Choice[] {
  const apply = (functions: readonly string[], operands: readonly Choice[]) =>
    operands.flatMap(({ text, description }) => functions.map((name) => toChoice(`${name}(${text})`, description)));
  const durations = [
    ...apply(FUNCTIONS, [{ text: "duration", description: "" }]),
    toChoice("sum(own_time)", "time outside of child spans"),
  ];
  const attributes = names.filter(({ text }) => text.includes("."));
  const quantities = attributes.filter(({ text }) => QUANTITY.test(text));
  return [
    toChoice("count", signal === "logs" ? "number of records" : "number of spans"),
    toChoice("rate", "per second"),
    toChoice("error_ratio", ""),
    toChoice("bytes", "estimated bytes after compression"),
    ...(signal === "spans" ? durations : []),
    ...FUNCTIONS.flatMap((name) => apply([name], quantities)),
    ...apply(["distinct"], names),
    ...apply(FUNCTIONS, attributes.filter(({ text }) => !QUANTITY.test(text))),
  ];
}

function toChoice(measure: string, description: string): Choice {
  return { value: measure, text: measureTitle(measure), description };
}
