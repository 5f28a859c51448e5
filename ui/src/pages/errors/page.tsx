import { useMemo } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { ErrorGroup, ErrorsAnswer } from "../../api/schemas";
import { FilterField } from "../../filter/field";
import { SPAN_SCHEMA } from "../../filter/schemas";
import { formatCount, formatTime } from "../../format";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { Sparkline } from "../../components/sparkline";
import { type Column, Table } from "../../components/table";
import type { TimeBounds } from "../../components/time-series";
import { link, parameter, setParameters } from "../../state/location";
import { range, rangeBounds } from "../../state/range";
import { countPerStep } from "./error-groups";
import "./errors.css";
import { type FirstSeenById, FirstSeenTime, firstSeen, useFirstSeen } from "./first-seen";
import { ErrorPanel } from "./error-panel";

const MAX_GROUPS = 200;
const EXAMPLES = [
  ["errors of a service", 'service = "payment"'],
  ["errors of a route", 'http.route = "/orders"'],
  ["errors of a version", 'service.version = "1.2.0"'],
] as const;

/** Exceptions grouped by type and location, the most frequent first. */
export function ErrorsPage() {
  const filter = parameter("q");
  const query = useQuery<ErrorsAnswer>("/api/v1/errors", { ...range.value, q: filter, limit: MAX_GROUPS });
  const hasFilterError = query.error?.parameter === "q";
  return (
    <>
      <FilterField
        filter={filter}
        schema={SPAN_SCHEMA}
        examples={EXAMPLES}
        error={hasFilterError ? query.error : undefined}
      />
      {!hasFilterError && (
        <QueryContent query={query}>{(data) => <ErrorGroups data={data} isFiltered={filter !== ""} />}</QueryContent>
      )}
    </>
  );
}

function ErrorGroups({ data, isFiltered }: { data: ErrorsAnswer; isFiltered: boolean }) {
  const { groups, total, exceptions, step_ns } = data;
  const bounds = useMemo(rangeBounds, [data]); // the selected range may change before its data is loaded
  const firstSeenById = useFirstSeen(groups);
  const id = parameter("chosen");
  const selected = groups.find((group) => group.id === id);
  if (groups.length === 0) return <NoErrors isFiltered={isFiltered} />;
  return (
    <div
      class={id ? "errors open" : "errors"}
      onKeyDown={(event) => event.key === "Escape" && setParameters({ chosen: "" })}
    >
      <div>
        <p role="status">
          <strong>{exceptions === 1 ? "One exception" : `${formatCount(exceptions)} exceptions`}</strong>
          {total > 1 && ` in ${formatCount(total)} groups`}
          {total > groups.length && `, showing the ${groups.length} most frequent`}
        </p>
        <Table
          caption="Errors"
          columns={columns(step_ns, bounds, firstSeenById, id)}
          rows={groups}
          rowKey={(group) => group.id}
        />
      </div>
      {id && <ErrorPanel group={selected} step_ns={step_ns} bounds={bounds} firstSeenById={firstSeenById} />}
    </div>
  );
}

function columns(
  step_ns: number,
  bounds: TimeBounds,
  firstSeenById: FirstSeenById,
  selectedId: string,
): readonly Column<ErrorGroup>[] {
  const timeColumns: readonly Column<ErrorGroup>[] = [
    {
      title: "First seen",
      cell: (group) => <FirstSeenTime group={group} firstSeenById={firstSeenById} />,
      sortValue: (group) => Number(firstSeen(group, firstSeenById)),
      width: 11,
      priority: 2,
    },
    {
      title: "Last seen",
      cell: (group) => formatTime(group.last_seen),
      sortValue: (group) => Number(group.last_seen),
      width: 9,
      priority: 3,
    },
    {
      title: "Versions",
      cell: (group) => <span class="quiet">{group.versions.join(", ") || "–"}</span>,
      width: 9,
      priority: 4,
    },
  ];
  return [
    {
      title: "Exception",
      cell: (group) => (
        <>
          <a href={errorUrl(group)} aria-current={group.id === selectedId || undefined}>
            <strong>{group.type || "Exception"}</strong>{" "}
            <span class="quiet">
              in <Name value={group.service} />
            </span>
          </a>
          <bdi class="message" title={group.message || group.frames[0]}>
            {group.message || group.frames[0]}
          </bdi>
        </>
      ),
      sortValue: (group) => group.type,
      width: "auto",
    },
    {
      title: "Over time",
      cell: (group) => <Sparkline {...countPerStep(group, step_ns, bounds)} />,
      width: 11,
      priority: 3,
    },
    { title: "Count", cell: (group) => formatCount(group.count), sortValue: (group) => group.count },
    ...(selectedId ? [] : timeColumns),
  ];
}

/** Return the URL of the page with this error selected. */
function errorUrl({ id }: ErrorGroup): string {
  return link("/errors", { q: parameter("q"), "sort-errors": parameter("sort-errors"), chosen: id });
}

function NoErrors({ isFiltered }: { isFiltered: boolean }) {
  return (
    <p class="notice">
      {isFiltered ? "No exceptions match the filter in this time range." : "No exceptions in this time range."}{" "}
      Exceptions come from span events that OpenTelemetry instrumentation records. Failed requests without an exception
      are among the <a href={link("/traces", { q: "status = error" })}>failed traces</a>.
    </p>
  );
}
