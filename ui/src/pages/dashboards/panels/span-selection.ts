/** The spans that latency and heat map panels select. */
import { joinConditions, requestsOnly } from "../../../filter/conditions";
import type { SpanPanel } from "../types";
import { type Values, expandNames, expandQuery } from "../variables";

export function spanParameters({ service, operation, q, spans }: SpanPanel, values: Values) {
  return { ...nameParameters({ service, operation }, q, values), spans };
}

/** Return the parameters for names and a filter. A parameter takes one name, so several become part of the filter. */
export function nameParameters<Field extends string>(templates: Record<Field, string>, q: string, values: Values) {
  const parameters = { ...templates };
  const conditions: string[] = [];
  for (const field in templates) {
    const names = expandNames(templates[field], values);
    parameters[field] = names.length === 1 ? names[0]! : "";
    if (names.length > 1) conditions.push(`${field} in (${names.map((name) => JSON.stringify(name)).join(", ")})`);
  }
  const filter = expandQuery(q, values).trim();
  if (filter) conditions.push(conditions.length ? `(${filter})` : filter);
  return { ...parameters, q: conditions.join(" and ") };
}

/** Return the selection as one filter, for links to traces. */
export function selectionFilter(panel: SpanPanel, values: Values): string {
  const { service, operation, q, spans } = spanParameters(panel, values);
  const filter = joinConditions([
    service && `service = ${JSON.stringify(service)}`,
    operation && `operation = ${JSON.stringify(operation)}`,
    q,
  ]);
  return spans === "entry" ? requestsOnly(filter) : filter;
}

/** Add the service and operation of a panel to a title. */
export function withSubject(title: string, { service, operation }: SpanPanel): string {
  return service || operation ? `${title} of ${`${service} ${operation}`.trim()}` : title;
}
