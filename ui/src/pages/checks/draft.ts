/** Converts between the strings of the form and the definition of a check. The server validates the values. */
import type { Definition } from "./types";

/** The strings of the form by key. Keys in `expect` are written as `expect.status`. */
export type Draft = Readonly<Record<string, string>>;

export interface Field {
  key: string;
  label: string;
  placeholder: string;
  /** The types that have this key; all by default. */
  types?: readonly string[];
  /** The values and labels to choose from. */
  options?: readonly (readonly [string, string])[];
}

export const TYPES = ["http", "tcp", "tls", "dns", "grpc", "ping", "kafka_producer", "kafka_consumer", "heartbeat"];
const HEARTBEAT = ["heartbeat"];
const RUN_BY_AGENTS = TYPES.filter((type) => type !== "heartbeat");
const HTTP = ["http"];
const WITH_TLS = RUN_BY_AGENTS.filter((type) => type !== "ping" && type !== "dns");
const DNS = ["dns"];
const RECORD_TYPES = ["A", "AAAA", "CAA", "CNAME", "MX", "NS", "PTR", "SOA", "SRV", "TXT"];
const STARTTLS = { "": "None", smtp: "SMTP", imap: "IMAP", pop3: "POP3", ftp: "FTP", postgres: "PostgreSQL" };
const YES_BY_DEFAULT = Object.entries({ "": "Yes", false: "No" });
const NO_BY_DEFAULT = Object.entries({ "": "No", true: "Yes" });
/** The calendar expressions of systemd that cannot be meant as an address: a word, or a beginning with a weekday, date or time. */
const CALENDAR = /^((minute|hour|dai|week|month|quarter|year|(semi)?annual)ly( |$)|(mon|tue|wed|thu|fri|sat|sun)[a-z.,-]* |\*[-:]|\d\d?(:\d\d){1,2}( |$))/i;

export const FIELDS: readonly Field[] = [
  { key: "interval", label: "Interval", placeholder: "30s", types: RUN_BY_AGENTS },
  { key: "locations", label: "Locations", placeholder: "all", types: RUN_BY_AGENTS },
  { key: "grace", label: "Grace time", placeholder: "1h, at most the period", types: HEARTBEAT },
  { key: "time_zone", label: "Time zone of the expression", placeholder: "UTC", types: HEARTBEAT },
  { key: "alert_after_failures", label: "Failed runs in a row for an alert", placeholder: "1", types: HEARTBEAT },
  { key: "post_only", label: "Accept only POST", placeholder: "", types: HEARTBEAT, options: NO_BY_DEFAULT },
  { key: "group", label: "Consumer group", placeholder: "", types: ["kafka_consumer"] },
  {
    key: "record",
    label: "Record type",
    placeholder: "",
    types: DNS,
    options: [["", "Automatic: A or PTR"], ...RECORD_TYPES.map((name) => [name, name] as const)],
  },
  { key: "name_server", label: "DNS server", placeholder: "that of the agent's host", types: DNS },
  { key: "expect.records", label: "Expected records", placeholder: "all of them, one per line", types: DNS },
  { key: "expect.records_include", label: "Records include", placeholder: "one per line", types: DNS },
  {
    key: "tls",
    label: "Connect with TLS",
    placeholder: "",
    types: ["tcp", "grpc", "kafka_producer", "kafka_consumer"],
    options: NO_BY_DEFAULT,
  },
  { key: "starttls", label: "STARTTLS", placeholder: "", types: ["tls"], options: Object.entries(STARTTLS) },
  { key: "expect.status", label: "Expected status", placeholder: "such as 200, 3xx", types: HTTP },
  { key: "expect.body", label: "Response contains", placeholder: "any text", types: HTTP },
  { key: "expect.body_excludes", label: "Response does not contain", placeholder: "a string", types: HTTP },
  { key: "expect.body_matches", label: "Response matches", placeholder: "a regular expression", types: HTTP },
  { key: "expect.body_json", label: "Values in JSON", placeholder: "such as status == ok", types: HTTP },
  { key: "expect.headers", label: "Conditions for headers", placeholder: "such as content-type contains json", types: HTTP },
  { key: "expect.reads", label: "Response begins with", placeholder: "any text", types: ["tcp"] },
  { key: "expect.lag", label: "Highest lag", placeholder: "any", types: ["kafka_consumer"] },
  { key: "expect.within", label: "Responds within", placeholder: "such as 800ms", types: RUN_BY_AGENTS },
  { key: "timeout", label: "Timeout", placeholder: "10s", types: RUN_BY_AGENTS },
  { key: "expect.certificate", label: "Warn before certificate expires", placeholder: "14d", types: WITH_TLS },
  { key: "service", label: "Service", placeholder: "none" },
  { key: "down_when", label: "Locations that must fail", placeholder: "majority, any, all or a number", types: RUN_BY_AGENTS },
  { key: "method", label: "Method", placeholder: "GET", types: HTTP },
  { key: "headers", label: "Headers", placeholder: "Name: value", types: ["http", "grpc"] },
  { key: "body", label: "Request body", placeholder: "none", types: HTTP },
  { key: "proxy", label: "Proxy", placeholder: "such as http://proxy.example:3128", types: WITH_TLS },
  { key: "verify", label: "Verify the server's certificate", placeholder: "", types: WITH_TLS, options: YES_BY_DEFAULT },
  { key: "client_certificate", label: "Client certificate", placeholder: "in PEM format", types: WITH_TLS },
  { key: "client_key", label: "Private key of the client", placeholder: "in PEM format", types: WITH_TLS },
];
/** Spaces at the ends of these values are a part of them. */
const VERBATIM = ["expect.body", "expect.body_excludes", "expect.body_matches", "expect.reads", "body"];
/** Each line is an item of a list, or an entry of a mapping. */
const LISTS = ["expect.body_json", "expect.headers", "expect.records", "expect.records_include"];
const MAPPINGS = ["headers", "extract"];

export const isMultiline = (key: string): boolean => [...LISTS, ...MAPPINGS, "body", "client_certificate", "client_key"].includes(key);
export const fieldsOf = (type: string): Field[] => FIELDS.filter(({ types }) => types?.includes(type) ?? true);

/** Return the selected type. Without one, `HOST:PORT` is a TCP check, an IP address a ping, a schedule a heartbeat, and the rest a URL. */
export function draftType({ type, target = "" }: Draft): string {
  if (type) return type;
  if (/^((\d+[smhdw])+|@[a-z]+|[\d*][\d*,/-]*(\s+\S+){4,})$/.test(target.trim())) return "heartbeat";
  if (CALENDAR.test(target.trim())) return "heartbeat";
  if (/^(\[.*\]|[^/:]+):\d+$/.test(target.trim())) return "tcp";
  return /^([\d.]+|[\da-f]*(:[\da-f]*){2,})$/i.test(target.trim()) ? "ping" : "http";
}

/** Return an unused name for a target: its host and port, without credentials. */
export function suggestName(target: string, usedNames: readonly string[]): string {
  const host = /^(?:\w+:\/\/)?(?:[^/?#]*@)?([^/?#]*)/.exec(target.trim())?.[1]?.slice(0, 190) ?? "";
  let name = host;
  for (let number = 2; usedNames.includes(name); number++) name = `${host}-${number}`;
  return name;
}

export function toDraft(definition: Definition): Draft {
  const type = definitionType(definition);
  return { type, target: toText(definition[type]), public: definition["public"] ? "true" : "", ...readFields(definition, fieldsOf(type)) };
}

/** Return the definition of a draft. Keys of `stored` that the form lacks are kept, if the type stays the same. */
export function toDefinition(draft: Draft, stored: Definition = {}): Definition {
  const type = draftType(draft);
  const { labels, paused, reference } = stored;
  const base: Definition = definitionType(stored) === type ? stored : { labels, paused, reference: type === "heartbeat" ? undefined : reference };
  const definition = { ...base, expect: { ...base.expect }, [type]: completeTarget(type, draft["target"]?.trim() ?? "") };
  writeFields(definition, fieldsOf(type), draft, toDraft(base));
  return { ...definition, public: draft["public"] ? true : undefined };
}

export function readFields(definition: Definition, fields: readonly Field[]): Draft {
  const texts = fields.map(({ key, options }) => {
    const [section, name] = locate(definition, key);
    const text = toText(section[name], LISTS.includes(key) ? "\n" : ", ");
    // A default that is written, such as `verify: true`, is the empty option.
    const isChoice = options?.some(([value]) => value === text) ?? true;
    return [key, isChoice ? text : ""];
  });
  return Object.fromEntries(texts);
}

/** Set the keys of a definition whose strings differ from the stored ones. */
export function writeFields(definition: Definition, fields: readonly Field[], draft: Draft, storedTexts: Draft): void {
  for (const { key } of fields) {
    const [section, name] = locate(definition, key);
    const text = draft[key] ?? "";
    if (text !== storedTexts[key]) section[name] = toValue(key, VERBATIM.includes(key) ? text : text.trim());
  }
}

function definitionType(definition: Definition): string {
  return TYPES.find((type) => typeof definition[type] === "string") ?? "";
}

function completeTarget(type: string, target: string): string {
  return type === "http" && target && !/^\w+:\/\//.test(target) ? `https://${target}` : target;
}

function locate(definition: Definition, key: string): [section: Record<string, unknown>, name: string] {
  return key.startsWith("expect.") ? [definition.expect ?? {}, key.slice("expect.".length)] : [definition, key];
}

function toText(value: unknown, separator = ", "): string {
  if (Array.isArray(value)) return value.join(separator);
  if (typeof value !== "object" || value === null) return String(value ?? "");
  return Object.entries(value)
    .map((header) => header.join(": "))
    .join("\n");
}

function toValue(key: string, text: string): unknown {
  if (!text) return undefined;
  const lines = text.split("\n").filter((line) => line.trim());
  if (LISTS.includes(key)) return lines;
  if (!MAPPINGS.includes(key)) return text;
  return Object.fromEntries(lines.map((line) => line.split(/:(.*)/)).map(([name = "", value = ""]) => [name.trim(), value]));
}
