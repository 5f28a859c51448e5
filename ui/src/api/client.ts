/** HTTP requests to the query service. */
import { environment } from "../state/environment";
import { browserUrl } from "../state/path-prefix";
import { tenantHeader } from "../state/tenant";
import { ME_PATH } from "./me";
import { takePrefetched } from "./prefetch";

export type QueryParameters = Record<string, string | number | readonly string[] | undefined>;
export type ApiRequest = readonly [path: string, parameters: QueryParameters];

/**
 * Why data is loaded. This tells the service whether to insert the newest data first: `once` waits for that, `refresh`
 * never does, and `live`, the first load of data that is refreshed, waits unless the data arrives steadily.
 */
export type Occasion = "once" | "live" | "refresh";

/** Users search these for what they have just sent. */
const RECORD_PATHS = /^\/api\/v1\/(traces|logs)/;

/** An error response with its problem details (RFC 9457). The status is 0 if the service sent no valid response. */
export class ApiError extends Error {
  /** Repeats the request at once, if a hook has sent it. */
  retry?: () => void;

  constructor(
    readonly status: number,
    readonly detail: string,
    readonly parameter?: string,
    readonly position?: number,
    readonly allowed: readonly string[] = [],
  ) {
    super(detail);
  }
}

/**
 * Send a GET request and return the JSON of its response. Throws an ApiError for everything else.
 *
 * `tenant`: another tenant than that of the page.
 */
export async function fetchJson<T>(
  path: string,
  parameters: QueryParameters,
  signal?: AbortSignal,
  occasion: Occasion = "once",
  tenant = "",
): Promise<T> {
  const response = await sendRequest(requestUrl(path, parameters), signal, requestHeaders(path, occasion, tenant));
  if (path !== ME_PATH) await reportRefusal(response);
  const body: unknown = await response.json().catch(() => undefined);
  signal?.throwIfAborted(); // a prefetched response arrives even after an abort
  if (response.ok) {
    if (body === undefined) throw new ApiError(0, "the response is incomplete or does not come from the query service");
    return body as T;
  }
  const details = (body ?? {}) as Record<string, unknown>;
  const reason = details["detail"] ?? details["error"]; // the latter in the API of Prometheus
  throw new ApiError(
    response.status,
    typeof reason === "string" ? reason : `the service responded with status ${response.status}`,
    details["parameter"] as string | undefined,
    details["position"] as number | undefined,
    (details["allowed"] as string[] | undefined) ?? [],
  );
}

/** The result of a request that changes something, or why it failed and which key of its body is invalid. */
export interface Outcome<T> {
  result?: T;
  error?: string;
  parameter?: string | undefined;
  /** Of a response with an error. */
  status?: number;
}

export async function sendJson<T>(method: string, path: string, body?: object): Promise<Outcome<T>> {
  const response = await sendBody(method, path, body);
  if (!response) return { error: "the query service cannot be reached: it may be restarting" };
  const json: unknown = await response.json().catch(() => undefined);
  if (response.ok) return { result: json as T };
  // The native API has `detail`, and Alertmanager's has `message` or only a string.
  const { detail, message, parameter } = (json ?? {}) as { detail?: string; message?: string; parameter?: string };
  const reason = typeof json === "string" ? json : (detail ?? message);
  const { status } = response;
  if (!reason && status === 413) return { error: "a proxy refuses requests of this size; for nginx, raise client_max_body_size", status };
  return { error: reason || `the service responded with status ${status}`, parameter, status };
}

/** Send a request that changes something. Return undefined if the service cannot be reached. */
export async function sendBody(method: string, path: string, body?: object): Promise<Response | undefined> {
  const isFile = body instanceof Blob;
  const headers = { "Content-Type": isFile ? "application/octet-stream" : "application/json", ...tenantHeader() };
  const content = isFile ? body : body ? JSON.stringify(body) : null;
  const response = await fetch(browserUrl(path), { method, headers, body: content }).catch(() => undefined);
  if (response) await reportRefusal(response);
  return response;
}

let handleRefusal: (() => Promise<unknown>) | undefined;

/** Set the function that runs after a response with the status 401 or 403, before its caller gets it. */
export function onRefusal(handler: () => Promise<unknown>): void {
  handleRefusal = handler;
}

async function reportRefusal({ status }: Response): Promise<void> {
  if (status === 401 || status === 403) await handleRefusal?.();
}

export function requestUrl(...[path, parameters]: ApiRequest): string {
  const query = new URLSearchParams();
  const all: QueryParameters = { environment: environment.peek(), ...parameters };
  for (const [name, value] of Object.entries(all)) {
    if (typeof value === "object") value.forEach((item) => query.append(name, item));
    else if (value !== undefined && value !== "") query.set(name, String(value));
  }
  return `${path}?${query}`;
}

export function requestHeaders(path: string, occasion: Occasion, tenant = ""): Record<string, string> {
  return {
    ...(occasion === "refresh" && { "X-Spanhouse-Refresh": "1" }),
    ...(occasion === "live" && !RECORD_PATHS.test(path) && { "X-Spanhouse-Live": "1" }),
    ...tenantHeader(tenant || undefined),
  };
}

async function sendRequest(url: string, signal: AbortSignal | undefined, headers: Record<string, string>): Promise<Response> {
  const options = { ...(signal && { signal }), ...(Object.keys(headers).length > 0 && { headers }) };
  try {
    return await (takePrefetched(url) ?? fetch(browserUrl(url), options));
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new ApiError(0, "the query service cannot be reached: it may be restarting");
  }
}
