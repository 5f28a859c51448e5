/** The records that the page shows, and the conditions that select them. */
import { joinConditions, splitConditions } from "../../filter/conditions";
import { conditionsOf } from "../../filter/values";
import { link, linkHere, parameter, pathSegments } from "../../state/location";

/** A filter on records, and one on the spans of their traces. */
export type Selection = { q: string; traces?: string };

export const FAILED_TRACES = "status = error";

/** Return the URL of the records that match a condition. On the page of logs, it narrows the selection. */
export function recordsLink(condition: string, parameters: Record<string, string> = {}): string {
  if (pathSegments.value[0] !== "logs") return link("/logs", { q: condition, ...parameters });
  const conditions = new Set([...conditionsOf(parameter("q")), ...splitConditions(condition)]);
  const view = parameter("view") === "tail" ? "tail" : "";
  return linkHere({ q: joinConditions([...conditions]), view, ...parameters });
}
