import { useMemo } from "preact/hooks";

import { useQuery } from "../api/query";
import type { QueryParameters } from "../api/client";
import type { AttributeValue, MetricAttribute, MetricAttributeValue, SpanAttribute } from "../api/schemas";
import type { Option } from "../components/option-list";
import { range } from "../state/range";
import { attributeName } from "./conditions";
import { ATTRIBUTE_OPERATORS, type FilterSchema, OPERATOR_DESCRIPTIONS } from "./schemas";
import type { CursorContext } from "./cursor-context";

// The responses are those for spans or for metrics. Only the latter have `key`, and only the former have `literal`.
type AttributesResponse = { attributes: (MetricAttribute | (SpanAttribute & { key?: never }))[] };
type ValuesResponse = { values: (AttributeValue | (MetricAttributeValue & { literal?: never }))[] };

const MAX_LOADED = 500;
const MAX_SHOWN = 50;
const CONJUNCTIONS: readonly Option[] = [
  { text: "and", description: "both conditions" },
  { text: "or", description: "either condition" },
];

/**
 * Return suggestions for the position of the cursor, the most frequent first. `valueParameters` limit the data from
 * which values are suggested.
 */
export function useSuggestions(
  context: CursorContext | undefined,
  schema: FilterSchema,
  valueParameters: QueryParameters,
): readonly Option[] {
  const field = schema.fields[context?.name.toLowerCase() ?? ""];
  const name = field ? context?.name.toLowerCase() : context?.name;
  const loadsValues = context?.expected === "value" && !field?.values && !context.operator.endsWith("~");
  // The root span and the other spans of a trace can belong to any service.
  const spanName = name?.replace(/^(?:root|trace)\.(?=")/, "span.").replace(/^(?:root|trace)\./, "");
  const isOfAnyService = name === "service" || spanName !== name;
  const parameters = { ...range.value, ...(isOfAnyService ? {} : valueParameters), signal: schema.signal, limit: MAX_LOADED };
  const path = `${schema.attributesPath}/${encodeURIComponent(field?.attribute ?? spanName ?? "")}/values`;
  const attributesQuery = useQuery<AttributesResponse>(
    context?.expected === "name" ? schema.attributesPath : "",
    parameters,
    { refetchOnUpdate: false },
  );
  const needsAllServices = context?.expected === "name" && schema.hasTraceNames && Boolean(valueParameters["service"]);
  const allServicesQuery = useQuery<AttributesResponse>(
    needsAllServices ? schema.attributesPath : "",
    { ...range.value, limit: MAX_LOADED },
    { refetchOnUpdate: false },
  );
  const valuesQuery = useQuery<ValuesResponse>(loadsValues ? path : "", parameters, { refetchOnUpdate: false });
  const attributes = attributesQuery.isLoading ? undefined : attributesQuery.data;
  const traceAttributes = needsAllServices ? allServicesQuery.data : attributes;
  const values = valuesQuery.isLoading ? undefined : valuesQuery.data;
  return useMemo(() => {
    switch (context?.expected) {
      case "name":
        return matchingOptions(context.prefix, [
          ...fieldOptions(schema),
          ...attributeOptions(attributes),
          ...(schema.hasTraceNames ? traceOptions(traceAttributes) : []),
        ]);
      case "operator":
        return matchingOptions(
          context.prefix,
          (field?.operators ?? ATTRIBUTE_OPERATORS).map((text) => ({
            text,
            description: OPERATOR_DESCRIPTIONS[text] ?? "",
          })),
        );
      case "value":
        return matchingOptions(context.prefix, field?.values ? toOptions(field.values) : valueOptions(values));
      case "conjunction":
        return matchingOptions(context.prefix, CONJUNCTIONS);
      default:
        return [];
    }
  }, [context?.expected, name, context?.prefix, attributes, traceAttributes, values, schema]);
}

/**
 * Return the options that contain the typed text, those that start with it first. Returns none if the text is complete.
 */
export function matchingOptions(prefix: string, options: readonly Option[]): readonly Option[] {
  const normalize = (text: string) => text.replace(/^["']/, "").toLowerCase();
  const word = normalize(prefix);
  const matches = options.filter(({ text }) => normalize(text).includes(word));
  const sorted = matches.toSorted(
    (first, second) => Number(normalize(second.text).startsWith(word)) - Number(normalize(first.text).startsWith(word)),
  );
  return sorted.length === 1 && sorted[0]?.text === prefix ? [] : sorted.slice(0, MAX_SHOWN);
}

export function fieldOptions({ fields }: FilterSchema): Option[] {
  return Object.entries(fields).map(([text, { description }]) => ({ text, description }));
}

export function attributeOptions(response: AttributesResponse | undefined): Option[] {
  const options = response?.attributes.map(({ scope, name, key = name }) => ({
    text: attributeName(scope, key),
    description: `${scope} attribute`,
  }));
  return [...new Map(options?.map((option) => [option.text, option])).values()];
}

/** Return the names that refer to the root span, or to any span of the trace. */
export function traceOptions(response: AttributesResponse | undefined): Option[] {
  const attributes = response?.attributes.filter(({ scope }) => scope === "span") ?? [];
  const keys = attributes.map(({ name }) => attributeName("span", name).replace(/^span\./, ""));
  return [
    ...["service", "operation", ...keys].map((key) => ({ text: `root.${key}`, description: "of the trace’s root span" })),
    ...keys.map((key) => ({ text: `trace.${key}`, description: "of any span in the trace" })),
  ];
}

function valueOptions(response: ValuesResponse | undefined): Option[] {
  return toOptions(response?.values.flatMap(({ value, literal = JSON.stringify(value) }) => literal ?? []) ?? []);
}

function toOptions(values: readonly string[]): Option[] {
  return values.map((text) => ({ text, description: "" }));
}
