import { joinConditions } from "../../filter/conditions";
import { extractValues } from "../../filter/values";
import { SEVERITY_NAMES, type Severity } from "./severity";

/** Return PromQL that counts the records of a filter, its name, and the conditions that the counters cannot express. */
export function countQuery(filter: string): { query: string; name: string; omitted: string } {
  const services = extractValues(filter, "service");
  const severities = extractValues(joinConditions(services.others), "severity");
  let names = severities.literals.map((literal) => literal.replaceAll('"', "").toLowerCase());
  if (!names.every((name) => SEVERITY_NAMES.includes(name as Severity))) [names, severities.others] = [[], services.others];
  const omitted = severities.others.filter((condition) => {
    const [, orEqual, name] = /^severity\s*>(=?)\s*(\w+)$/.exec(condition) ?? [];
    const count = SEVERITY_NAMES.indexOf(name as Severity) + (orEqual ? 1 : 0);
    if (names.length || count < 1) return true;
    names = SEVERITY_NAMES.slice(0, count);
    return false;
  });
  const serviceNames = services.literals.map((literal) => (literal.startsWith('"') ? (JSON.parse(literal) as string) : literal));
  const matchers = [matcher("service", serviceNames), matcher("severity", names)].filter(Boolean).join(", ");
  return {
    query: `sum(increase(logs_records_total${matchers && `{${matchers}}`}[5m]))`,
    name: `Logs of ${serviceNames.join(", ") || "all services"} in 5 minutes${names.length ? ` (${names.join(", ")})` : ""}`,
    omitted: joinConditions(omitted),
  };
}

function matcher(label: string, values: readonly string[]): string {
  if (values.length < 2) return values.length ? `${label}=${JSON.stringify(values[0])}` : "";
  return `${label}=~${JSON.stringify(values.map((value) => value.replace(/[\\.*+?^${}()|[\]]/g, "\\$&")).join("|"))}`;
}
