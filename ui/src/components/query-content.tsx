import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";

import type { QueryResult } from "../api/query";
import type { ApiError } from "../api/client";
import { hasTimeRange } from "../state/range";
import { Icon } from "./icon";
import { InexactCallsNotice } from "./inexact-calls-notice";
import { withManualLinks } from "./manual-link";
import { PlaceholderRows } from "./placeholder";
import { WarningsNotice } from "./warnings-notice";

const SLOW_AFTER_MS = 4000;

/** Why a request has failed and what to do, with the allowed values if the service lists them. */
export function ErrorNotice({ error }: { error: ApiError }) {
  const { status, allowed, retry } = error;
  const isTemporary = status === 0 || status === 429 || status >= 500;
  return (
    <div class="notice problem with-action">
      <div role="alert">
        <p>{withManualLinks(describeError(error))}</p>
        {allowed.length > 0 && <p>Allowed: {allowed.join(", ")}</p>}
      </div>
      {isTemporary && retry && (
        <button type="button" onClick={retry}>
          <Icon name="reload" /> Retry
        </button>
      )}
    </div>
  );
}

/** Replace the advice for clients of the API, which names its parameters, by advice for users of the page. */
function describeError({ status, detail }: ApiError): string {
  const shorterRange = hasTimeRange.value ? " Select a shorter time range, or add a filter." : "";
  if (detail.includes("(query_timeout)")) return `This data is missing, because its query took too long.${shorterRange}`;
  if (detail.includes("(query_memory)")) return `This data is missing, because its query is too large.${shorterRange}`;
  return status === 0 || status >= 500 ? `This data could not be loaded: ${detail.replace(/^try again: /, "")}` : detail;
}

/** A placeholder for content that is loading, by default the rows of a table. `children` say what is loading. */
export function Loading({ children, placeholder }: { children?: ComponentChildren; placeholder?: ComponentChildren }) {
  return (
    <div class="loading">
      <span class="visually-hidden">{children ?? "Loading…"}</span>
      {placeholder ?? <PlaceholderRows />}
      <SlowHint />
    </div>
  );
}

/** A hint for users who have waited for a few seconds. */
function SlowHint() {
  const [isSlow, setSlow] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setSlow(true), SLOW_AFTER_MS);
    return () => clearTimeout(timer);
  }, []);
  return (
    <span class="slow-hint" role="status">
      {isSlow && "This takes longer than usual."}
    </span>
  );
}

interface Props<T> {
  query: QueryResult<T>;
  /** Shown while loading, in the layout of the content. */
  placeholder?: ComponentChildren;
  /** False for a part of a page whose main result has the same warnings. */
  showsWarnings?: boolean;
  children: (data: T) => ComponentChildren;
}

/** The state of a query: an error, a placeholder, or its data. */
export function QueryContent<T>({ query, placeholder, showsWarnings = true, children }: Props<T>) {
  const { data, error, isLoading } = query;
  return (
    <>
      {error && <ErrorNotice error={error} />}
      {data === undefined && !error && <Loading placeholder={placeholder} />}
      {data !== undefined && (
        <div class={isLoading ? "query-content stale" : "query-content"} aria-busy={isLoading}>
          {isLoading && <SlowHint />}
          <InexactCallsNotice answer={data} />
          {showsWarnings && <WarningsNotice answer={data} />}
          {children(data)}
        </div>
      )}
    </>
  );
}
