import { useEffect, useRef, useState } from "preact/hooks";

import { ApiError, fetchJson } from "../../api/client";
import { liveUpdates } from "../../api/live-updates";
import type { LogRecord, TailAnswer } from "../../api/schemas";
import { Badge } from "../../components/badge";
import { ExportItem } from "../../shell/export-item";
import { Card } from "../../components/card";
import { EmptyState } from "../../components/empty-state";
import { Icon } from "../../components/icon";
import { useIsInUse } from "../../components/in-use";
import { ErrorNotice } from "../../components/query-content";
import { plural } from "../../format";
import { downloadCsv } from "../dashboards/csv";
import { LogList } from "./log-list";
import type { Selection } from "./selection";
import { recordRows } from "./text";

const MAX_RECORDS = 500;
const INTERVAL_MS = 1000;
/** Records that a replica gets late are not announced again. */
const MAX_PAUSE_MS = 5000;

interface TailState {
  /** The last stored come first. */
  records: readonly LogRecord[];
  /** The number of all matching records since the start. */
  total: number;
  error?: ApiError;
}

/** The records as they are stored, whatever the time range is. The list stays still while it is in use. */
export function Tail({ selection }: { selection: Selection }) {
  const [isPaused, setPaused] = useState(false);
  const latest = useTail(selection, isPaused);
  const listRef = useRef<HTMLDivElement>(null);
  const shown = useRef(latest);
  const isHeld = useIsInUse(listRef) && shown.current.total > 0;
  if (!isHeld) shown.current = latest;
  const { records, total } = shown.current;
  return (
    <div>
      <ExportItem run={() => downloadCsv("logs", recordRows(records))} />
      <div class="tools logs-summary">
        <p class="tools">
          {isPaused || isHeld ? <Badge>Paused</Badge> : latest.error ? <Badge tone="warning">Interrupted</Badge> : <Badge tone="good">Live</Badge>}
          <strong>{plural(total, "record")}</strong>
          {total > records.length && <span class="quiet">showing the last {records.length}</span>}
          {latest.total > total && <span class="quiet">{latest.total - total} more appear when you leave the list</span>}
        </p>
        <button type="button" onClick={() => setPaused(!isPaused)}>
          <Icon name={isPaused ? "play" : "paused"} /> {isPaused ? "Resume" : "Pause"}
        </button>
      </div>
      {latest.error && <ErrorNotice error={latest.error} />}
      <div ref={listRef}>
        <Card isFlush>
          {records.length ? (
            <LogList label="Live records" records={records} />
          ) : (
            <EmptyState icon="logs" title="Waiting for records">
              Matching records appear here as soon as they are stored, the newest at the top.
            </EmptyState>
          )}
        </Card>
      </div>
    </div>
  );
}

/** Request new records when the service announces data. The cursor continues after a pause or an error. */
function useTail(selection: Selection, isPaused: boolean): TailState {
  const [state, setState] = useState<TailState>({ records: [], total: 0 });
  const cursor = useRef<string>(undefined);
  useEffect(() => {
    if (isPaused) return;
    const controller = new AbortController();
    let timer: ReturnType<typeof setTimeout>;
    let loaded = { revision: "", due: 0 };
    const load = async (revision: string) => {
      const parameters = { ...selection, limit: MAX_RECORDS, cursor: cursor.current };
      const { logs, skipped, pending, cursor: next } = await fetchJson<TailAnswer>("/api/v1/logs/tail", parameters, controller.signal);
      [cursor.current, loaded] = [next, { revision, due: pending ? 0 : Date.now() + MAX_PAUSE_MS }];
      setState(({ records, total }) => ({
        records: [...logs.toReversed(), ...records].slice(0, MAX_RECORDS),
        total: total + logs.length + skipped,
      }));
    };
    const follow = async () => {
      const { revision } = liveUpdates.peek();
      if ((revision !== loaded.revision || Date.now() >= loaded.due) && !document.hidden)
        await load(revision).catch((error) => error instanceof ApiError && setState((last) => ({ ...last, error })));
      if (!controller.signal.aborted) timer = setTimeout(follow, INTERVAL_MS);
    };
    void follow();
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [isPaused]);
  return state;
}
