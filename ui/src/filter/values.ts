/** Reads and changes the values that a filter allows for a field or attribute. */
import { STRING, isTraceFilter, joinConditions, splitConditions, valueText } from "./conditions";

const LITERAL = String.raw`${STRING}|[\w./@+-]+`;
const VALUES = new RegExp(String.raw`^\s*(?:==?\s*(${LITERAL})|\sin\s*\(((?:\s*(?:${LITERAL})\s*(?:,|(?=\))))+)\))$`, "iu");
const UNQUOTED_TYPES = /^(?:true|false|[-+]?\d+(?:\.\d*)?(?:e[-+]?\d+)?)$/;

/** Split a filter. Pasted text with an open quote or bracket gets quotes, because it would include further conditions. */
export function conditionsOf(filter: string): string[] {
  const rest = filter.replace(new RegExp(STRING, "gu"), "");
  const isOpen = rest.includes('"') || rest.split(/[({]/).length !== rest.split(/[)}]/).length;
  return isOpen ? [JSON.stringify(filter)] : splitConditions(filter);
}

/** Separate the values that a filter allows for a name, as the API writes them, from its other conditions. */
export function extractValues(filter: string, name: string): { literals: string[]; others: string[] } {
  const literals: string[] = [];
  const others = conditionsOf(filter).filter((condition) => {
    const content = condition.replace(/^\{\s*(.*?)\s*\}$/s, "$1");
    const [, one, several] = (!literals.length && content.startsWith(name) && VALUES.exec(content.slice(name.length))) || [];
    literals.push(...((one ?? several)?.match(new RegExp(LITERAL, "gu")) ?? []).map((literal) => regularLiteral(name, literal)));
    return condition && !one && !several;
  });
  return { literals, others };
}

/** Return a value as the API writes it. */
function regularLiteral(name: string, literal: string): string {
  const text = valueText(literal);
  if (["severity", "status", "kind"].includes(name)) return text?.toLowerCase() ?? literal;
  return text === undefined || (name !== "service" && name !== "operation" && UNQUOTED_TYPES.test(literal)) ? literal : JSON.stringify(text);
}

/** Return a filter that allows other values for a name, or all if there are none. */
export function withValues(filter: string, name: string, literals: readonly string[], signal = "logs"): string {
  const condition = literals.length > 1 ? `${name} in (${literals.join(", ")})` : `${name} = ${literals[0]}`;
  return withCondition(joinConditions(extractValues(filter, name).others), literals.length ? condition : "", signal);
}

/** Add a condition on one span or record to a filter. A filter on whole traces needs it in braces. */
export function withCondition(filter: string, condition: string, signal: string): string {
  const needsBraces = condition && signal === "spans" && isTraceFilter(filter);
  return joinConditions([...conditionsOf(filter), needsBraces ? `{${condition}}` : condition]);
}
