/** Log records as text. */
import type { LogRecord } from "../../api/schemas";
import { formatTime } from "../../format";
import type { Rows } from "../dashboards/csv";

/** Control characters except tabs and line feeds, and those that change the direction of the text around them. */
const HIDDEN = /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** Return logged text with escapes for characters that could hide or reorder it, or that a terminal would obey. */
export function visibleText(text: string): string {
  return text.replaceAll("\r\n", "\n").replace(HIDDEN, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Return the attributes that the first line of a message does not already show as `key=value`. */
export function attributesBeside(message: string, attributes: Record<string, unknown>): [string, unknown][] {
  const paddedLine = ` ${message.split("\n", 1)[0]} `;
  return Object.entries(attributes).filter(([key, value]) => {
    const json = JSON.stringify(value);
    const spellings = typeof value === "string" ? [json, value] : [json];
    return !spellings.some((spelling) => paddedLine.includes(` ${key}=${spelling} `));
  });
}

/** Format nanoseconds since 1970 as a local time with milliseconds. */
export function formatLogTime(ns: string): string {
  return formatTime(ns).replace(/\d\d[:.]\d\d[:.]\d\d(?![.\d])/, `$&.${fraction(ns).slice(0, 3)}`);
}

/** Format nanoseconds since 1970 in UTC, with all digits. */
export function isoTime(ns: string): string {
  return new Date(Number(BigInt(ns) / 1_000_000n)).toISOString().replace(/\d+Z/, `${fraction(ns)}Z`);
}

const fraction = (ns: string) => ns.padStart(9, "0").slice(-9);

/** Return records for a CSV file. */
export function recordRows(records: readonly LogRecord[]): Rows {
  const fields = ["severity", "service", "body", "event", "trace_id", "span_id", "attributes", "resource"] as const;
  const cell = (value: string | object | null) => value && visibleText(typeof value === "string" ? value : JSON.stringify(value));
  return [["time", ...fields], ...records.map((record) => [isoTime(record.time), ...fields.map((field) => cell(record[field]))])];
}

/** Say how far an unfinished search has come. */
export function describeProgress(searchedUntil: string, sort: string): string {
  return `The search of logs has only come ${sort === "recent" ? "back" : "up"} to ${formatTime(searchedUntil)}, so more records may match.`;
}
