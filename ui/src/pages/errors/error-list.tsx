import { useMemo } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { ErrorGroup, ErrorsAnswer } from "../../api/schemas";
import { FilterField } from "../../filter/field";
import { SPAN_SCHEMA } from "../../filter/schemas";
import { formatCount, formatTime, plural } from "../../format";
import { Card } from "../../components/card";
import { EmptyState } from "../../components/empty-state";
import { Menu } from "../../components/menu";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { Sparkline } from "../../components/sparkline";
import { type Column, Table } from "../../components/table";
import { Tabs } from "../../components/tabs";
import type { TimeBounds } from "../../components/time-series";
import { link, linkHere, parameter } from "../../state/location";
import { range, rangeBounds } from "../../state/range";
import { ErrorActions, errorsRevision } from "./error-actions";
import { countPerStep } from "./error-groups";
import { CauseLink, ErrorMessage, ErrorStateBadge } from "./error-text";
import { type FirstSeenById, FirstSeenTime, firstSeen, useFirstSeen } from "./first-seen";

const STATES = { open: "Open", resolved: "Resolved", muted: "Muted" } as const;
const MAX_GROUPS = 200;
const EXAMPLES = [
  ["errors of a service", 'service = "payment"'],
  ["errors of a route", 'http.route = "/orders"'],
  ["errors of a version", 'service.version = "1.2.0"'],
] as const;

/** Exceptions grouped by type and location, the most frequent first. */
export function ErrorList() {
  const [filter, state] = [parameter("q"), parameter("state") || "open"];
  const parameters = { ...range.value, q: filter, state, limit: MAX_GROUPS, causes: "true" };
  const query = useQuery<ErrorsAnswer>("/api/v1/errors", parameters, { revision: errorsRevision.value });
  const hasFilterError = query.error?.parameter === "q";
  const tabs = Object.entries(STATES).map(([name, title]) => ({
    title,
    href: linkHere({ state: name === "open" ? "" : name }),
    isCurrent: name === state,
    count: query.data?.states[name as keyof typeof STATES],
  }));
  return (
    <div class="errors">
      <Tabs label="State" tabs={tabs} />
      <FilterField
        filter={filter}
        schema={SPAN_SCHEMA}
        placeholder='A filter, such as service = "payment"'
        examples={EXAMPLES}
        error={hasFilterError ? query.error : undefined}
      />
      {!hasFilterError && (
        <QueryContent query={query}>
          {(data) => (data.groups.length ? <ErrorGroups data={data} /> : <NoErrors state={state} filter={filter} />)}
        </QueryContent>
      )}
    </div>
  );
}

function ErrorGroups({ data }: { data: ErrorsAnswer }) {
  const { groups, total, exceptions, step_ns } = data;
  const bounds = useMemo(rangeBounds, [data]); // the selected range may change before its data is loaded
  const firstSeenById = useFirstSeen(groups);
  const summary = (
    <span class="quiet" role="status">
      {plural(exceptions, "exception")}
      {total > groups.length && `, showing the ${groups.length} most frequent errors`}
    </span>
  );
  return (
    <Card title={plural(total, "error")} actions={summary} isFlush>
      <Table caption="Errors" columns={columns(step_ns, bounds, firstSeenById)} rows={groups} rowKey={({ id }) => id} />
    </Card>
  );
}

function columns(step_ns: number, bounds: TimeBounds, firstSeenById: FirstSeenById): readonly Column<ErrorGroup>[] {
  return [
    {
      title: "Exception",
      cell: (group) => (
        <>
          <a href={link(`/errors/${group.id}`)}>
            <strong>{group.type || "Exception"}</strong>{" "}
            <span class="quiet">
              in <Name value={group.service} />
            </span>
          </a>{" "}
          {group.is_regression && <ErrorStateBadge group={group} />}
          <span class="message" title={group.example || group.frames[0]}>
            {group.message ? <ErrorMessage group={group} /> : group.frames[0]}
          </span>
          {group.cause && (
            <small class="error-cause quiet">
              Caused by <CauseLink cause={group.cause} />
            </small>
          )}
        </>
      ),
      sortValue: (group) => group.type,
      width: "auto",
    },
    {
      title: "Over time",
      cell: (group) => <Sparkline {...countPerStep(group, step_ns, bounds)} tone="bad" />,
      width: 11,
      priority: 3,
    },
    { title: "Count", cell: (group) => formatCount(group.count), sortValue: (group) => group.count },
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
      width: 10,
      priority: 3,
    },
    {
      title: "Versions",
      cell: (group) => <span class="quiet">{group.versions.join(", ") || "–"}</span>,
      width: 9,
      priority: 4,
    },
    {
      title: "Actions",
      cell: (group) => (
        <Menu label={`Actions for ${group.type || "Exception"}`}>
          <ErrorActions group={group} isInMenu />
        </Menu>
      ),
      width: 5.5,
      priority: 2,
    },
  ];
}

function NoErrors({ state, filter }: { state: string; filter: string }) {
  const failures = (
    <a class="button" href={link("/traces", { q: "status = error" })}>
      Show failed traces
    </a>
  );
  return (
    <EmptyState icon="errors" title={`No ${state} errors`} action={state === "open" && failures}>
      {filter ? "No exceptions match the filter in this time range." : `No ${state} error occurred in this time range.`}
      {state === "open" && " Requests can also fail without an exception."}
    </EmptyState>
  );
}
