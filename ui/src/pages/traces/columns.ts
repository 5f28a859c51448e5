/** The columns of the trace list. The parameter `columns` lists added attributes, and `hide` the omitted defaults. */
import { parameter } from "../../state/location";

export const DEFAULT_COLUMNS = ["Start", "Duration", "Spans", "Errors", "Services"] as const;

/** Return the names of the added columns, as filters write them. Commas in quotes belong to the name. */
export function addedColumns(): string[] {
  const names = parameter("columns").match(/(?:"(?:[^"\\]|\\.)*"|[^,])+/g) ?? [];
  return [...new Set(names.map((name) => name.trim()))].filter(Boolean);
}

export function hiddenColumns(): string[] {
  return parameter("hide").split(",").filter(Boolean);
}

/** Return a list with a name added or removed, as the value of a parameter. */
export function toggled(names: readonly string[], name: string): string {
  return (names.includes(name) ? names.filter((other) => other !== name) : [...names, name]).join(",");
}
