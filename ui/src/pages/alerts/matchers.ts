/** Conditions on labels in the syntax of Alertmanager, such as `service="cart", severity=~"error|critical"`. */
import type { Matcher } from "./types";

const QUOTED = String.raw`"(?:[^"\\]|\\.)*"`;
const NAME = String.raw`[^\s{}!=~,\\"']+`;
const MATCHER = new RegExp(String.raw`^(${NAME}|${QUOTED})\s*(=~|!~|!=|=)\s*(${QUOTED}|[^,"']*)\s*(?:,\s*|$)`, "s");

/** Parse a list of matchers. Braces and quotes are optional. Returns undefined if it is empty or not valid. */
export function parseMatchers(text: string): Matcher[] | undefined {
  const matchers: Matcher[] = [];
  let rest = text.trim().replace(/^\{\s*(.*)\}$/s, "$1");
  do {
    const [match, name = "", operator = "", value = ""] = MATCHER.exec(rest) ?? [];
    if (!match) return undefined;
    const [isRegex, isEqual] = [operator.endsWith("~"), operator.startsWith("=")];
    matchers.push({ name: unquote(name), value: unquote(value.trim()), isRegex, isEqual });
    rest = rest.slice(match.length);
  } while (rest);
  return matchers;
}

export function formatMatchers(matchers: readonly Matcher[]): string {
  return matchers
    .map(({ name, value, isRegex, isEqual }) => {
      const operator = isRegex ? (isEqual ? "=~" : "!~") : isEqual ? "=" : "!=";
      return `${new RegExp(`^${NAME}$`).test(name) ? name : quote(name)}${operator}${quote(value)}`;
    })
    .join(", ");
}

/** Return the matchers that select the alert with these labels. */
export function labelMatchers(labels: Record<string, string>): string {
  const matchers = Object.entries(labels).map(([name, value]) => ({ name, value, isRegex: false, isEqual: true }));
  return formatMatchers(matchers);
}

function quote(text: string): string {
  return `"${text.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
}

/** Other backslashes stay, so that regular expressions such as `\d` need no second one. */
function unquote(text: string): string {
  if (!text.startsWith('"')) return text;
  return text.slice(1, -1).replace(/\\([n"\\])/g, (_, character: string) => (character === "n" ? "\n" : character));
}
