/** Functions that parse and build filters, as far as the page needs the filter language. */
import type { AnyValue } from "../pages/trace/otlp";

/** Attribute names that need no quotes. Names without a dot could be keywords. */
const UNQUOTED_NAME = /^(?!span\.|resource\.|root\.|trace\.)[a-z_]\w*(\.\w+)+$/i;
/** A string in any quotes. An apostrophe within a word starts none. */
export const STRING = String.raw`"(?:[^"\\]|\\.)*"|(?<![\p{L}\d])(?:'(?:[^'\\]|\\.)*'|\x60[^\x60]*\x60)`;
const TOKEN = new RegExp(String.raw`${STRING}|[(){}]|&&|\|\||(?:(?!${STRING}|&&|\|\|)[^\s"(){}])+|\s+|"`, "gu");
const CONNECTIVES = new Map([["&&", "and"], ["||", "or"]]);
/** After `and`, this hides all its words. At the start of a filter, it can be text, as in `not found`. */
const NEGATED_WORDS = /^not\s+((?!not\s)[^-\s"'`(){}=<>~!:][^"'`(){}=<>~!:]*)(?<!\sexists)$/i;
const TRACE_TOKEN = /^(?:[{}]|trace\.(?:duration|spans|errors|services)(?![\w.]))/;
const NAME = new RegExp(String.raw`^(service|operation)(?:\s*==?\s*|(?<=service):)(${STRING}|[\w./@-]+)$`, "iu");
const KIND = /^kind(?:\s*==?\s*|:)(?!root$|request$)(\w+)$/i;
const IS_REQUEST = "kind = request";
/** In the name of an operation, this stands for any id. */
const ID_PLACEHOLDER = "(id)";
const ANY_ID = String.raw`(?:[0-9A-Za-z-]+|\(id\))`;
/** The operation for all names beyond the budget of a service. */
const OTHER_OPERATIONS = "(other)";
const DURATION_BOUND = /^duration (>=|<=) \S+$/;
const TRACE_ID = new RegExp(
  "^(?:(?:[\\w.-]*trace[\\w -]*|b3)[:=] ?)?(?:" +
    "(?:0x)?[0-9a-f]{8,39}|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|[\\w+/-]{22}==|[\\w+/-]{11}=|" +
    "(?:(?:\\S*root=)?1-[0-9a-f]{8}-|[0-9a-f]{2}-)?[0-9a-f]{15,32}(?:[-:;/]\\S+)?)$",
  "i",
);
const UNITS: readonly (readonly [number, string])[] = [
  [1e9, "s"],
  [1e6, "ms"],
  [1e3, "us"],
  [1, "ns"],
];

/** Return an attribute name with the scope and quotes that a filter needs. */
export function attributeName(scope: string, key: string): string {
  return UNQUOTED_NAME.test(key) ? key : `${scope}.${JSON.stringify(key)}`;
}

/** Split names at their commas. Commas in quotes belong to the name. */
export function splitNames(list: string): string[] {
  const names = list.match(/(?:"(?:[^"\\]|\\.)*"|[^,])+/g) ?? [];
  return [...new Set(names.map((name) => name.trim()))].filter(Boolean);
}

/**
 * Return a condition for the value of an attribute. For lists of several values and for maps, the attribute only has to
 * exist.
 */
export function attributeCondition(scope: "span" | "resource", key: string, value: AnyValue): string {
  const [firstValue, ...otherValues] = value.arrayValue?.values ?? [];
  if (firstValue && !otherValues.length) return attributeCondition(scope, key, firstValue);
  const name = attributeName(scope, key);
  const scalar = value.stringValue ?? value.boolValue ?? value.doubleValue;
  if (value.intValue !== undefined) return `${name} = ${value.intValue}`;
  return scalar === undefined ? `${name} exists` : `${name} = ${JSON.stringify(scalar)}`;
}

/** Split a filter at its outer `and`. A filter with an outer `or` stays whole. */
export function splitConditions(filter: string): string[] {
  if (splitAtWord(filter, "or").length > 1) return [filter.trim()];
  return splitAtWord(filter, "and").map((part, index) => (index ? part.replace(NEGATED_WORDS, "not ($1)") : part));
}

/** Return the text of a value with or without quotes. Returns undefined if it has an invalid escape. */
export function valueText(literal: string): string | undefined {
  if (/^['`]/.test(literal)) return literal.slice(1, -1).replace(/\\(['\\])/g, "$1");
  try {
    return literal.startsWith('"') ? (JSON.parse(literal) as string) : literal;
  } catch {
    return undefined;
  }
}

/** Whether a filter has conditions on whole traces or several spans, not on a single span. */
export function isTraceFilter(filter: string): boolean {
  return [...filter.matchAll(TOKEN)].some(([token]) => TRACE_TOKEN.test(token));
}

/** Return the service that all matching spans belong to, if the filter requires one. */
export function serviceInFilter(filter: string): string | undefined {
  return extractScope(filter).service;
}

/** Return the path of the trace if a string looks like an id, its start, or a header with it. The API reads the id. */
export function tracePath(text: string): string | undefined {
  const id = text.replace(/^[\s"']+|[\s"']+$/g, "");
  return TRACE_ID.test(id) ? `/traces/${encodeURIComponent(id)}` : undefined;
}

/** The service, operation and span kind that a filter requires. */
export interface Scope {
  service?: string;
  operation?: string;
  kind?: string;
}

/** Separate the scope of a filter from its other conditions, `q`. Drops the condition of `requestsOnly`. */
export function extractScope(filter: string): Scope & { q: string } {
  const scope: Record<string, string> = {};
  const others = splitConditions(filter).filter((part) => {
    const [, field = "kind", literal] = NAME.exec(part) ?? [];
    const value = literal ? valueText(literal) : KIND.exec(part)?.[1]?.toLowerCase();
    if (!value || field.toLowerCase() in scope) return part !== IS_REQUEST;
    scope[field.toLowerCase()] = value;
    return false;
  });
  return { ...scope, q: others.join(" and ") };
}

/** Limit a filter to a range of durations in nanoseconds. Replaces the previous range. */
export function withDurationRange(filter: string, min: number, max: number): string {
  const otherConditions = splitConditions(filter).filter((part) => !DURATION_BOUND.test(part));
  return joinConditions([...otherConditions, minDurationCondition(min), `duration <= ${formatBound(max, Math.ceil)}`]);
}

/** Limit a filter to requests. */
export function requestsOnly(filter: string): string {
  return joinConditions([...splitConditions(filter).filter((part) => part !== IS_REQUEST), IS_REQUEST]);
}

interface SpanConditions {
  operation?: string;
  kind?: string;
  /** In nanoseconds. */
  minDuration?: number | null;
}

/** Return a filter for the spans of a service. */
export function spanFilter(service: string, { operation, kind, minDuration }: SpanConditions = {}): string {
  return joinConditions([
    `service = ${JSON.stringify(service)}`,
    operation === undefined || operation === OTHER_OPERATIONS ? "" : operationCondition(operation),
    kind ? `kind = ${kind}` : "",
    minDuration ? minDurationCondition(minDuration) : "",
  ]);
}

export function operationCondition(name: string): string {
  const pattern = operationPattern(name);
  return pattern ? `operation =~ ${JSON.stringify(pattern)}` : `operation = ${JSON.stringify(name)}`;
}

/** Return the regular expression for the span names of an operation, if its name has a placeholder for ids. */
export function operationPattern(name: string): string | undefined {
  if (!name.includes(ID_PLACEHOLDER)) return undefined;
  const parts = name.split(ID_PLACEHOLDER).map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"));
  return `^${parts.join(ANY_ID)}$`;
}

/** Join conditions with `and`. Empty ones are skipped. One that means something else after `and` comes first. */
export function joinConditions(conditions: readonly string[]): string {
  return conditions
    .filter(Boolean)
    .toSorted((first, second) => Number(NEGATED_WORDS.test(second)) - Number(NEGATED_WORDS.test(first)))
    .map((condition) => (splitAtWord(condition, "or").length > 1 ? `(${condition})` : condition))
    .join(" and ");
}

/** Return the condition that a span takes at least a time in nanoseconds. */
export function minDurationCondition(ns: number): string {
  return `duration >= ${formatBound(ns, Math.floor)}`;
}

/** Format a duration with four digits, rounded so that the filter does not exclude it. */
function formatBound(ns: number, round: (value: number) => number): string {
  const [size, unit] = UNITS.find(([size]) => ns >= size) ?? [1, "ns"];
  const precision = size === 1 ? 1 : 10 ** Math.max(0, 3 - Math.floor(Math.log10(ns / size)));
  return `${round((ns / size) * precision) / precision}${unit}`;
}

/** Split a filter at a word, except within strings and brackets. */
function splitAtWord(filter: string, word: string): string[] {
  const parts = [""];
  let depth = 0;
  for (const [token] of filter.matchAll(TOKEN)) {
    depth += Number("({".includes(token)) - Number(")}".includes(token));
    if (depth === 0 && (CONNECTIVES.get(token) ?? token.toLowerCase()) === word) parts.push("");
    else parts.push(parts.pop() + token);
  }
  return parts.map((part) => part.trim());
}
