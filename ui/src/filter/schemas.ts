/** The fields and operators of filters, as described in docs/reference/filter-language.md. */

export interface FieldSchema {
  description: string;
  operators: readonly string[];
  /** Suggested values. Without them, suggestions come from the API. */
  values?: readonly string[];
  /** The attribute whose values the API lists for this field, if its name differs. */
  attribute?: string;
}

/** What filters of a kind of data can contain. */
export interface FilterSchema {
  fields: Readonly<Record<string, FieldSchema>>;
  /** The API path that lists attributes. Their values are below it. */
  attributesPath: string;
  /** The parameter `signal` of that path. */
  signal?: string;
  /** Whether to suggest attributes of the root span and of the trace. */
  hasTraceNames?: boolean;
}

const EQUALITY_OPERATORS = ["=", "!=", "in"];
const TEXT_OPERATORS = ["=", "!=", "=~", "!~", "in"];
const NUMBER_OPERATORS = ["=", "!=", ">", ">=", "<", "<=", "in"];
const SUGGESTED_DURATIONS = ["1ms", "10ms", "100ms", "250ms", "1s", "10s"];

export const ATTRIBUTE_OPERATORS = [...TEXT_OPERATORS, ">", ">=", "<", "<=", "exists"];

export const OPERATOR_DESCRIPTIONS: Readonly<Record<string, string>> = {
  "=": "is",
  "!=": "is not",
  "=~": "matches a regular expression",
  "!~": "does not match a regular expression",
  in: "is one of",
  ">": "more than",
  ">=": "at least",
  "<": "less than",
  "<=": "at most",
  exists: "is set",
};

export const SPAN_SCHEMA: FilterSchema = {
  attributesPath: "/api/v1/attributes",
  fields: {
    service: { description: "Name of the service", operators: TEXT_OPERATORS },
    operation: { description: "Name of the span or its request", operators: TEXT_OPERATORS },
    duration: { description: "Duration of the span", operators: NUMBER_OPERATORS, values: SUGGESTED_DURATIONS },
    status: { description: "Status of the span", operators: EQUALITY_OPERATORS, values: ["error", "ok", "unset"] },
    kind: {
      description: "Kind of the span",
      operators: EQUALITY_OPERATORS,
      values: ["request", "server", "client", "producer", "consumer", "internal", "root", "unspecified"],
    },
  },
};

export const TRACE_SCHEMA: FilterSchema = {
  ...SPAN_SCHEMA,
  hasTraceNames: true,
  fields: {
    ...SPAN_SCHEMA.fields,
    "trace.duration": {
      description: "Duration of the trace",
      operators: NUMBER_OPERATORS,
      values: SUGGESTED_DURATIONS,
    },
    "trace.spans": {
      description: "Number of spans in the trace",
      operators: NUMBER_OPERATORS,
      values: ["10", "100", "1000"],
    },
    "trace.errors": { description: "Number of errors in the trace", operators: NUMBER_OPERATORS, values: ["1", "10"] },
  },
};

export const LOG_SCHEMA: FilterSchema = {
  attributesPath: "/api/v1/attributes",
  signal: "logs",
  fields: {
    service: { description: "Name of the service", operators: TEXT_OPERATORS },
    severity: {
      description: "Severity of the record",
      operators: NUMBER_OPERATORS,
      values: ["fatal", "error", "warn", "info", "debug", "trace", "unspecified"],
    },
    body: { description: "The message", operators: TEXT_OPERATORS, values: [] },
    pattern: { description: "The message, with * for variable words", operators: EQUALITY_OPERATORS, values: [] },
    event: { description: "Name of the event", operators: TEXT_OPERATORS },
    trace_id: { description: "Id of the trace", operators: EQUALITY_OPERATORS, values: [] },
    span_id: { description: "Id of the span", operators: EQUALITY_OPERATORS, values: [] },
  },
};

export const METRIC_SCHEMA: FilterSchema = {
  attributesPath: "/api/v1/metrics/attributes",
  fields: {
    service: { description: "Name of the service", operators: TEXT_OPERATORS, attribute: "resource.service.name" },
  },
};
