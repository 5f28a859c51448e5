import type { RefObject } from "preact";
import { useState } from "preact/hooks";

import { ApiError, type QueryParameters, fetchJson } from "../../api/client";
import { type QueryResult, useQuery } from "../../api/query";
import type { Traces } from "../../api/types";
import { useIsInUse } from "../../components/in-use";
import { type HistoryEntry, currentEntry } from "../../state/history-entries";

const PATH = "/api/v1/traces";

interface PagedTraces extends QueryResult<Traces> {
  /** Whether further pages were added. The list then no longer follows new traces. */
  isExtended: boolean;
  /** Whether new traces are held back, because the list is in use. */
  hasNewTraces: boolean;
  loadMore: () => void;
  /** Show the latest first page, which follows new traces. */
  reset: () => void;
}

interface ShownList {
  /** Identifies the search. */
  key: string;
  data: Traces;
  isExtended?: boolean;
  /** Why the next page could not be loaded. */
  error?: ApiError;
}

/** What each entry of the history showed last, for the back button. */
const shownLists = new WeakMap<HistoryEntry, ShownList>();

/**
 * Load the traces that match the parameters, page by page. They stay as they are while the pointer or the focus is in
 * the list, or its start is scrolled out of view.
 */
export function usePagedTraces(parameters: QueryParameters, listRef: RefObject<HTMLElement | null>): PagedTraces {
  const key = JSON.stringify(parameters);
  const entry = currentEntry();
  const [, setChanges] = useState(0);
  const readList = () => (shownLists.get(entry)?.key === key ? shownLists.get(entry) : undefined);
  const firstPage = useQuery<Traces>(readList()?.isExtended ? "" : PATH, parameters);
  const latest = firstPage.isLoading ? undefined : firstPage.data;
  const isHeld = useIsInUse(listRef) || (listRef.current?.getBoundingClientRect().top ?? 0) < 0;
  if (latest && latest !== readList()?.data && !(isHeld && readList())) shownLists.set(entry, { key, data: latest });
  const list = readList();

  const show = (next: ShownList | undefined) => {
    if (next) shownLists.set(entry, next);
    else shownLists.delete(entry);
    setChanges((count) => count + 1);
  };
  const loadMore = async () => {
    if (!list?.data.cursor) return;
    try {
      const next = await fetchJson<Traces>(PATH, { ...parameters, cursor: list.data.cursor });
      show({ key, data: { ...next, traces: [...list.data.traces, ...next.traces] }, isExtended: true });
    } catch (error) {
      if (error instanceof ApiError) show({ ...list, error });
    }
  };
  const shownIds = new Set(list?.data.traces.map((trace) => trace.trace_id));
  return {
    data: list?.data ?? firstPage.data,
    error: list?.error ?? firstPage.error,
    isLoading: !list && firstPage.isLoading,
    isExtended: list?.isExtended ?? false,
    hasNewTraces: latest?.traces.some((trace) => !shownIds.has(trace.trace_id)) ?? false,
    loadMore: () => void loadMore(),
    reset: () => show(undefined),
  };
}
