import { useMemo } from "preact/hooks";

import { useQuery } from "../../api/query";
import { useReleases } from "../../api/releases";
import type { ErrorAnswer, ErrorGroup } from "../../api/schemas";
import type { TraceSummary, Traces } from "../../api/types";
import { Age } from "../../components/age";
import { Card, Tile } from "../../components/card";
import { Chart } from "../../components/chart";
import { ERROR_COLOUR } from "../../components/chart-series";
import { CopyButton } from "../../components/copy-button";
import { Names } from "../../components/name";
import { PlaceholderRows } from "../../components/placeholder";
import { QueryContent } from "../../components/query-content";
import { ServiceLink } from "../../components/service-link";
import { type Column, Table } from "../../components/table";
import { spanFilter } from "../../filter/conditions";
import { formatCount, formatDuration, formatTime } from "../../format";
import { StackTrace } from "../../links/linked-value";
import { PageActions, PageState } from "../../shell/slots";
import { link } from "../../state/location";
import { isPhone } from "../../state/media";
import { range, rangeBounds, selectTimeRange } from "../../state/range";
import { useTitle } from "../../state/title";
import { visibleText } from "../logs/text";
import { TraceName } from "../traces/trace-name";
import { ErrorActions, errorPath, errorsRevision } from "./error-actions";
import { countPerStep } from "./error-groups";
import { CauseLink, ErrorStateBadge } from "./error-text";
import { FirstSeenTime, firstSeen, useFirstSeen } from "./first-seen";

const LOG_MARGIN_NS = 300_000_000_000n;
// Kept examples can be from the start of the first hour.
const KEPT_MARGIN_NS = LOG_MARGIN_NS + 3_600_000_000_000n;
const TRACE_COLUMNS: readonly Column<TraceSummary>[] = [
  {
    title: "Trace",
    cell: (trace) => (
      <a href={link(`/traces/${trace.trace_id}`)}>
        <TraceName trace={trace} />
      </a>
    ),
    width: "auto",
  },
  { title: "Start", cell: (trace) => formatTime(trace.start), width: 10 },
  { title: "Duration", cell: (trace) => formatDuration(trace.duration_ns), width: 6, priority: 2 },
];

/** One group of exceptions. */
export function ErrorPage({ id }: { id: string }) {
  const query = useQuery<ErrorAnswer>(errorPath(id), range.value, { revision: errorsRevision.value });
  useTitle(query.data && (query.data.group.type || "Exception"));
  return <QueryContent query={query}>{(answer) => <ErrorDetails answer={answer} />}</QueryContent>;
}

function ErrorDetails({ answer }: { answer: ErrorAnswer }) {
  const { group, q, stacktrace, step_ns } = answer;
  const { values, ...axis } = useMemo(() => countPerStep(group, step_ns, rangeBounds()), [answer]);
  const { releases } = useReleases([group.service]);
  const firstSeenById = useFirstSeen([group]);
  const records = group.sources.includes("logs") ? { q } : { q: spanFilter(group.service), traces: q };
  const isOnSpans = group.sources.includes("spans");
  const actions = <ErrorActions group={group} />;
  return (
    <div class="stack error-page">
      <PageState>
        <ErrorStateBadge group={group} />
      </PageState>
      {!isPhone.value && <PageActions>{actions}</PageActions>}
      <div>
        {group.example && <p class="error-example">{visibleText(group.example)}</p>}
        <StateChange group={group} />
        {isPhone.value && <p class="tools">{actions}</p>}
      </div>
      <div class="split">
        <div class="stack">
          <Chart
            title="Exceptions"
            format={formatCount}
            {...axis}
            isCount
            releases={releases}
            series={[{ name: "exceptions", values, colour: ERROR_COLOUR }]}
            panel={isOnSpans ? { type: "analyze", q } : { type: "logs", q, display: "counts" }}
            {...(isOnSpans && { traces: q })}
            onSelect={selectTimeRange}
          />
          {stacktrace && (
            <Card title="Latest stack trace" actions={<CopyButton text={stacktrace} />}>
              <pre tabIndex={0}>
                <StackTrace text={visibleText(stacktrace)} values={answer.resource} />
              </pre>
            </Card>
          )}
        </div>
        <div class="stack">
          <div class="tiles">
            <Tile label="Last seen" value={<Age since={group.last_seen} />} detail={formatTime(group.last_seen)} />
            <Tile
              label="First seen"
              value={<Age since={firstSeen(group, firstSeenById)} />}
              detail={<FirstSeenTime group={group} firstSeenById={firstSeenById} />}
            />
          </div>
          <Card title="Origin" actions={<a href={link("/logs", records)}>Show logs</a>}>
            <dl>
              <dt>Service</dt>
              <dd>
                <ServiceLink name={group.service} />
              </dd>
              {group.cause && [<dt>Caused by</dt>, <dd><CauseLink cause={group.cause} /></dd>]}
              <dt>Versions</dt>
              <dd>{group.versions.join(", ") || "unknown"}</dd>
              <dt>Found in</dt>
              <dd>{group.sources.join(" and ")}</dd>
              {isOnSpans && [<dt>Operations</dt>, <dd><Names values={group.operations} /></dd>]}
              {group.frames[0] && [<dt>Raised in</dt>, <dd><code>{group.frames[0]}</code></dd>]}
            </dl>
          </Card>
          {group.traces.length > 0 && (
            <Card title="Latest traces" actions={<a href={link("/traces", { q })}>All traces</a>} isFlush>
              <ExampleTraces group={group} ids={group.traces} caption="Latest traces" margin={LOG_MARGIN_NS} />
            </Card>
          )}
          {answer.kept_traces.length > 0 && group.traces.some((id) => !answer.kept_traces.includes(id)) && (
            <Card title="Traces kept for longer" isFlush>
              <ExampleTraces group={group} ids={answer.kept_traces} caption="Traces kept for longer" margin={KEPT_MARGIN_NS} />
            </Card>
          )}
        </div>
      </div>
    </div>
  );
}

function StateChange({ group: { state, is_regression, changed, changed_by } }: { group: ErrorGroup }) {
  if (!changed) return null;
  const change = `${changed_by && ` by ${changed_by}`} at ${formatTime(changed)}`;
  if (is_regression) return <p class="notice problem">This error was resolved{change}, and has occurred again.</p>;
  return (
    <p class="notice">
      {state === "muted"
        ? `Muted${change}. It raises no alert as a new exception.`
        : `Resolved${change}. If it occurs again, it is marked as a regression.`}
    </p>
  );
}

function ExampleTraces({ group, ids, caption, margin }: { group: ErrorGroup; ids: readonly string[]; caption: string; margin: bigint }) {
  const q = `trace_id in (${ids.map((id) => JSON.stringify(id)).join(", ")})`;
  // The error may have no exception in the selected range. A record is written after the start of its span.
  const period = { from: String(BigInt(group.first_seen) - margin), to: String(BigInt(group.last_seen) + 1n) };
  const query = useQuery<Traces>("/api/v1/traces", { ...period, q, entry: "true" }, { refetchOnUpdate: false });
  return (
    <QueryContent query={{ ...query, isLoading: false }} placeholder={<PlaceholderRows count={ids.length} />}>
      {({ traces }) =>
        traces.length ? (
          <Table caption={caption} columns={TRACE_COLUMNS} rows={traces} rowKey={(row) => row.trace_id} />
        ) : (
          <p class="card-body quiet">
            Their spans are not stored. <a href={link("/logs", { q })}>Show their logs</a>
          </p>
        )
      }
    </QueryContent>
  );
}
