import { useRef, useState } from "preact/hooks";

import { type ApiError, type QueryParameters, fetchJson } from "../../api/client";
import type { LogsAnswer } from "../../api/schemas";
import { Card } from "../../components/card";
import { ExportItem } from "../../shell/export-item";
import { type PagedSource, usePagedList } from "../../components/paged-list";
import { QueryContent } from "../../components/query-content";
import { showToast } from "../../components/toast";
import { formatCount, plural } from "../../format";
import { parameter, setParameters } from "../../state/location";
import { range } from "../../state/range";
import { downloadCsv } from "../dashboards/csv";
import { LogList } from "./log-list";
import { NoMatches } from "./no-logs";
import type { Selection } from "./selection";
import { describeProgress, recordRows } from "./text";

const ORDERS = { recent: "Newest", oldest: "Oldest" } as const;
const PAGE_SIZE = 100;
const ANSWER_AFTER = "1s";
const MAX_EXPORTED = 5000;
const LOGS: PagedSource<LogsAnswer> = {
  path: "/api/v1/logs",
  ids: ({ logs }) => logs.map(({ id }) => id),
  join: (earlier, next) => ({ ...next, logs: [...earlier.logs, ...next.logs], preview: earlier.preview }),
};

/** The records so far. During a search, those that an index has found in the rest of the range follow. */
function withPreview({ logs, preview, searched_until }: LogsAnswer) {
  const ids = new Set(logs.map(({ id }) => id));
  return searched_until && preview ? [...logs, ...preview.filter(({ id }) => !ids.has(id))] : logs;
}

/** The matching records, page by page. `total` is that of the histogram, whose range has whole steps. */
export function Records({ selection, total = 0 }: { selection: Selection; total: number | undefined }) {
  const sort = parameter("sort") === "oldest" ? "oldest" : "recent";
  const parameters = { ...range.value, ...selection, sort };
  const listRef = useRef<HTMLDivElement>(null);
  // An unfinished search continues until it has `count` records. Another search starts with a page again.
  const key = JSON.stringify(parameters);
  const [goal, setGoal] = useState({ key, count: PAGE_SIZE });
  if (goal.key !== key) setGoal({ key, count: PAGE_SIZE });
  const needsMore = ({ logs, searched_until }: LogsAnswer) => searched_until !== null && logs.length < goal.count;
  const list = usePagedList(LOGS, { ...parameters, limit: PAGE_SIZE, answer_after: ANSWER_AFTER }, listRef, needsMore);
  const showFirstPage = () => {
    setGoal({ key, count: PAGE_SIZE });
    list.reset();
    window.scrollTo(0, 0);
  };
  const content = (answer: LogsAnswer) => {
    const { cursor, searched_until, meta } = answer;
    const logs = withPreview(answer);
    if (!logs.length && !cursor) {
      return <NoMatches selection={selection} freshness={meta.freshness} repeat={list.isExtended ? showFirstPage : undefined} />;
    }
    const isSearching = needsMore(answer) && !list.error;
    const toggle = () => {
      setGoal({ key, count: isSearching ? 0 : logs.length + PAGE_SIZE });
      if (!searched_until || list.error) list.loadMore();
    };
    return (
      <>
        <div class="tools logs-summary">
          <p role="status">
            <strong>{plural(logs.length, "record")}</strong> {searched_until && "so far "}
            {cursor && total > logs.length && <span class="quiet">of about {formatCount(total)}</span>}
          </p>
          <div class="choice" role="group" aria-label="Order">
            {Object.entries(ORDERS).map(([name, title]) => (
              <button key={name} type="button" aria-pressed={sort === name} onClick={() => setParameters({ sort: name })}>
                {title}
              </button>
            ))}
          </div>
        </div>
        <div ref={listRef} hidden={!logs.length}>
          <div class="new-traces">
            {list.hasNewItems && (
              <button type="button" class="main" onClick={showFirstPage}>
                Show new records
              </button>
            )}
          </div>
          <Card isFlush>
            <LogList label="Records" records={logs} />
          </Card>
        </div>
        <p class={searched_until ? "tools notice caution logs-more" : "tools logs-more"}>
          <span role="status" hidden={!searched_until}>
            {searched_until && `${isSearching ? "Searching…" : "Paused."} ${describeProgress(searched_until, sort)}`}
          </span>
          {cursor && (
            <button type="button" disabled={list.isLoading || (list.isLoadingMore && !isSearching)} onClick={toggle}>
              {isSearching ? "Stop the search" : searched_until ? "Continue the search" : `Show ${PAGE_SIZE} more`}
            </button>
          )}
          {list.isExtended && !isSearching && (
            <button type="button" onClick={showFirstPage}>
              Back to the start
            </button>
          )}
        </p>
      </>
    );
  };
  return (
    <>
      <ExportItem run={() => void exportRecords(parameters, sort, list.isLoading ? undefined : list.data)} />
      <QueryContent query={list}>{content}</QueryContent>
    </>
  );
}

/** `shown`: the records of the page, whose search may have come further than one request does. */
async function exportRecords(parameters: QueryParameters, sort: string, shown: LogsAnswer | undefined): Promise<void> {
  try {
    const answer = await fetchJson<LogsAnswer>(LOGS.path, { ...parameters, limit: MAX_EXPORTED });
    const isBehind = shown && answer.searched_until && shown.logs.length >= answer.logs.length;
    const { logs, cursor, searched_until } = isBehind ? shown : answer;
    if (logs.length || !cursor) downloadCsv("logs", recordRows(logs));
    if (searched_until) {
      const result = logs.length ? "The file is incomplete." : "Nothing was exported.";
      showToast(`${result} ${describeProgress(searched_until, sort)}`, { isError: true });
    } else if (cursor) {
      showToast(`The file has only the first ${plural(logs.length, "record")}. Select a shorter time range for the others.`);
    }
  } catch (error) {
    showToast(`The records could not be exported: ${(error as ApiError).detail}`, { isError: true });
  }
}
