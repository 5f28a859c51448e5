/** Replaces `$name` and `${name}` with the values of variables. Unknown names stay, such as `$1` in `label_replace`. */

/** The value of a variable for which users have selected All. */
export const ALL = "$__all";

/** The selected values of each variable: at least one, or only `ALL`. */
export type Values = ReadonlyMap<string, readonly string[]>;

const REFERENCE = /\$(?:(\w+)|\{(\w+)(?::(\w+))?\})/g;
/** A string with the operator before it, a comment, or text without these. */
const TOKEN = /(=~|!~|!=|=)?(\s*)("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`)|# [^\n]*|[^"'`=!#]+/gs;
/** Numbers, durations, names and lists of names, which cannot change the structure of a query. */
const BARE_VALUE = /^(?:[\w.:-]|, ?)*$/;
const REGEX_SYNTAX = /[\\.*+?^${}()|[\]]/g;

/** Replace variables in a title, panel text or a list of names. `all` is what All becomes. */
export function expandText(text: string, values: Values, all = "All"): string {
  return replaceReferences(text, values, (selected) => (selected.includes(ALL) ? all : selected.join(", ")));
}

/** Return the names that a string stands for, one for each selected value. All gives none. */
export function expandNames(text: string, values: Values): string[] {
  const combinations = usedVariables(text, values).reduce<Values[]>(
    (earlier, name) => earlier.flatMap((each) => values.get(name)!.map((value) => new Map(each).set(name, [value]))),
    [values],
  );
  return combinations.map((each) => expandText(text, each, "")).filter(Boolean);
}

/** Return the names of the variables that a string refers to. */
export function usedVariables(text: string, values: Values): string[] {
  const names = [...text.matchAll(REFERENCE)].map(([, plain, braced]) => plain ?? braced!);
  return [...new Set(names)].filter((name) => values.has(name));
}

/**
 * Replace variables in PromQL or a filter. In a string, a value matches only itself, also after `=~`. Several values
 * match any of them and All matches everything, for which `=` becomes `=~`. Outside of strings, a value with other
 * syntax becomes a string. With `${name:raw}`, a value can be a regular expression, or syntax outside of strings.
 */
export function expandQuery(query: string, values: Values): string {
  return query.replace(TOKEN, (token, operator = "", space: string, literal: string | undefined) => {
    if (!literal) {
      return replaceReferences(token, values, (selected, isRaw) => selected.map((value) => toOperand(value, isRaw)).join(", "));
    }
    const used = usedVariables(literal, values).map((name) => values.get(name)!);
    if (used.length === 0) return token;
    const hasBackticks = literal.startsWith("`");
    const quote = hasBackticks ? '"' : literal[0]!;
    const body = hasBackticks ? escapeString(literal.slice(1, -1), quote) : literal.slice(1, -1);
    const isSet = used.some((selected) => selected.length > 1 || selected.includes(ALL));
    const becomesRegex = isSet && (operator === "=" || operator === "!=");
    const isRegex = becomesRegex || operator.endsWith("~");
    const convert = (selected: readonly string[], isRaw: boolean) =>
      selected.includes(ALL) ? ".*" : escapeString(isRegex ? anyOf(selected, isRaw && !becomesRegex) : selected.join(", "), quote);
    const expanded = replaceReferences(becomesRegex ? escapeAroundReferences(body) : body, values, convert);
    // In filters, `=~` matches anywhere in the text.
    const anchored = becomesRegex && expanded !== ".*" ? `^${expanded}$` : expanded;
    return `${becomesRegex ? `${operator[0]}~` : operator}${space}${quote}${anchored}${quote}`;
  });
}

function anyOf(texts: readonly string[], isRaw: boolean): string {
  const alternatives = texts.map((text) => (isRaw ? text : text.replace(REGEX_SYNTAX, "\\$&"))).join("|");
  return texts.length > 1 ? `(?:${alternatives})` : alternatives;
}

/** Replace variables in the URL of a link. A value stays within its segment or parameter. */
export function expandUrl(url: string, values: Values): string {
  return replaceReferences(url, values, (selected) => (selected.includes(ALL) ? "" : encodeURIComponent(selected.join(","))));
}

/** Keep the values that match a regular expression, and of these its first group. Throws if it is invalid. */
export function extractValues(values: readonly string[], pattern: string): readonly string[] {
  if (!pattern) return values;
  const expression = new RegExp(pattern);
  const matches = values.map((value) => expression.exec(value));
  return [...new Set(matches.flatMap((match) => (match ? (match.groups?.value ?? match[1] ?? match.input) : [])))];
}

function replaceReferences(text: string, values: Values, convert: (selected: readonly string[], isRaw: boolean) => string): string {
  return text.replace(REFERENCE, (reference, plain: string | undefined, braced: string, format?: string) => {
    const selected = values.get(plain ?? braced);
    return selected ? convert(selected, format === "raw") : reference;
  });
}

function toOperand(value: string, isRaw: boolean): string {
  if (value === ALL) return "";
  return isRaw || BARE_VALUE.test(value) ? value : `"${escapeString(value, '"')}"`;
}

function escapeString(text: string, quote: string): string {
  return text.replaceAll("\\", "\\\\").replaceAll(quote, `\\${quote}`).replaceAll("\n", "\\n");
}

/** Turn the source of a string into that of a regular expression with the same meaning. */
function escapeAroundReferences(body: string): string {
  return body.replace(/\$\w+|\$\{[\w:]+\}|\\.|[.*+?^${}()|[\]]/gs, (part) =>
    part.length === 1 || part === "\\\\" ? `\\\\${part}` : part,
  );
}
