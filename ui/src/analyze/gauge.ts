/** The gauge `spanhouse_analyze`, with which rules read an analysis. */
import { parseMeasure } from "./measures";
import type { AnalysisParameters } from "./query";

const MATCHER = /(\w+)\s*=\s*("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`)/g;
const SELECTOR = new RegExp(String.raw`^[\s(]*spanhouse_analyze\{(?:\s*${MATCHER.source}\s*,?)*\s*\}[\s)]*$`);

export type GaugeParameters = Omit<AnalysisParameters, "measure"> & { measure: string };

/** Return the analysis of a query that is nothing but the gauge. */
export function parseGauge(query: string): GaugeParameters | undefined {
  if (!SELECTOR.test(query)) return undefined;
  try {
    const parameters = Object.fromEntries([...query.matchAll(MATCHER)].map(([, name, text]) => [name, unquote(text!)]));
    return { ...parameters, measure: parameters["measure"] || "count" };
  } catch {
    return undefined; // an escape that JSON does not have
  }
}

function unquote(text: string): string {
  const inner = text.slice(1, -1);
  if (text[0] === "`") return inner;
  return JSON.parse(`"${inner.replace(/\\.|"/g, (part) => (part === '"' ? '\\"' : part === "\\'" ? "'" : part))}"`);
}

export function gaugeUnit(measure: string): string {
  const [name, argument] = parseMeasure(measure);
  if (name === "rate") return "/s";
  if (name === "error_ratio") return "ratio";
  if (name === "bytes") return "By";
  return name !== "distinct" && /^(?:(?:root\.)?duration|own_time)$/.test(argument) ? "s" : "";
}
