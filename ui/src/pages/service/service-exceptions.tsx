import { useQuery } from "../../api/query";
import type { ErrorGroup, ErrorsAnswer } from "../../api/schemas";
import { Card } from "../../components/card";
import { EmptyState } from "../../components/empty-state";
import { Name, Names } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { type Column, Table } from "../../components/table";
import { spanFilter } from "../../filter/conditions";
import { formatCount, formatTime } from "../../format";
import { link } from "../../state/location";
import { range, rangeSeconds } from "../../state/range";
import { ErrorMessage } from "../errors/error-text";
import { MAX_SPAN_SECONDS } from "./versions";

const [SUMMARY_GROUPS, MAX_GROUPS] = [3, 50];

const COLUMNS: readonly Column<ErrorGroup>[] = [
  {
    title: "Exception",
    cell: (row) => (
      <>
        <a href={link(`/errors/${row.id}`)}>
          <Name value={row.type || "Exception"} />
        </a>
        <span class="error-message" title={row.example}>
          <ErrorMessage group={row} />
        </span>
      </>
    ),
    sortValue: (row) => row.type,
    width: "auto",
  },
  { title: "Versions", cell: (row) => <Names values={row.versions} />, priority: 3 },
  { title: "Count", cell: (row) => formatCount(row.count), sortValue: (row) => row.count },
  { title: "Last seen", cell: (row) => formatTime(row.last_seen), sortValue: (row) => Number(row.last_seen), width: 10, priority: 3 },
];

/** The open exceptions of a service, the most frequent first. A summary has only a few, and is empty without any. */
export function ServiceExceptions({ service, isSummary = false }: { service: string; isSummary?: boolean }) {
  const path = isSummary && rangeSeconds.value > MAX_SPAN_SECONDS ? "" : "/api/v1/errors";
  const query = useQuery<ErrorsAnswer>(path, { ...range.value, service, state: "open", limit: isSummary ? SUMMARY_GROUPS : MAX_GROUPS });
  const { groups = [], total = 0 } = query.data ?? {};
  if (isSummary && (!path || !groups.length)) return null;
  const all = (
    <a href={link("/errors", { q: spanFilter(service) })}>{total > groups.length ? `Show all ${formatCount(total)}` : "Show in Errors"}</a>
  );
  const failedTraces = (
    <a class="button" href={link("/traces", { q: `${spanFilter(service)} and status = error` })}>
      Show failed traces
    </a>
  );
  return (
    <Card title="Most frequent exceptions" actions={all} isFlush>
      <QueryContent query={query}>
        {() =>
          groups.length ? (
            <Table caption="Exceptions" columns={COLUMNS} rows={groups} rowKey={(row) => row.id} />
          ) : (
            <EmptyState icon="errors" title="No open exceptions in this time range" action={failedTraces}>
              A request can also fail without recording an exception.
            </EmptyState>
          )
        }
      </QueryContent>
    </Card>
  );
}
