import { Badge } from "../../components/badge";
import { RATE_COLUMN, durationColumn } from "../../components/call-columns";
import { Card } from "../../components/card";
import { Name, Names } from "../../components/name";
import { type Column, Table } from "../../components/table";
import { ErrorRateLink, TracesLink } from "../../components/traces-link";
import { displayName, formatDuration, formatFactor, formatPercent, formatTime, isHugeFactor, plural, shortenStatement } from "../../format";
import { linkHere, parameter, setParameters } from "../../state/location";
import { StatementPanel } from "./statement-panel";
import type { Statement, Statements } from "./types";

/** The parameter in which the table keeps its order. */
const SORT = "sort-statements";
/** Labels of buttons, and the columns by which they sort. The API sorts by time. */
const ORDERS = [
  ["Most time", ""],
  ["Slowest", "p95"],
  ["Most frequent", "Rate"],
] as const;

const COLUMNS: readonly Column<Statement>[] = [
  { title: "Statement", cell: (statement) => <StatementCell statement={statement} />, width: "auto" },
  { ...RATE_COLUMN, priority: 3 },
  {
    title: "Errors",
    cell: ({ q, error_ratio }) => <ErrorRateLink q={q} ratio={error_ratio} />,
    sortValue: (statement) => statement.error_ratio,
    priority: 3,
  },
  { ...durationColumn<Statement>("p50", (statement) => statement.latency_ns.p50), priority: 4 },
  {
    title: "p95",
    cell: ({ q, latency_ns }) => (
      <TracesLink q={q} sortByDuration>
        {formatDuration(latency_ns.p95)}
      </TracesLink>
    ),
    sortValue: (statement) => statement.latency_ns.p95 ?? 0,
  },
  {
    title: "Change",
    cell: (statement) => <Change statement={statement} />,
    sortValue: (statement) => slowdown(statement) ?? 0,
    width: 8,
  },
  {
    title: "Total time",
    cell: ({ total_ns, time_share }) => (
      <>
        {formatDuration(total_ns)}
        <span class="second-line">{formatPercent(time_share)}</span>
      </>
    ),
    sortValue: (statement) => statement.total_ns,
    width: 7.5,
    priority: 3,
  },
];

/** The statements of a database, with the side panel of the selected one. */
export function StatementList({ answer }: { answer: Statements }) {
  const { statements, total } = answer;
  const id = parameter("statement");
  const actions = statements.length > 0 && (
    <>
      <span class="quiet">
        {total > statements.length && `The top ${statements.length} of `}
        {plural(total, "statement")}
      </span>
      <div class="choice" role="group" aria-label="Order of statements">
        {ORDERS.map(([label, column]) => (
          <button
            key={label}
            type="button"
            aria-pressed={parameter(SORT) === column}
            onClick={() => setParameters({ [SORT]: column })}
          >
            {label}
          </button>
        ))}
      </div>
    </>
  );
  return (
    <div class="monitors">
      <Card title="Statements" actions={actions} isFlush>
        <Coverage answer={answer} />
        {statements.length > 0 && (
          <Table caption="Statements" columns={COLUMNS} rows={statements} rowKey={(statement) => statement.id} />
        )}
      </Card>
      {id && <StatementPanel statement={statements.find((statement) => statement.id === id)} />}
    </div>
  );
}

/** Return the p95 as a multiple of that in the previous period. */
function slowdown({ latency_ns, previous_latency_ns }: Statement): number | undefined {
  return latency_ns.p95 && previous_latency_ns?.p95 ? latency_ns.p95 / previous_latency_ns.p95 : undefined;
}

function Change({ statement }: { statement: Statement }) {
  const factor = slowdown(statement);
  if (factor === undefined) return statement.change === "new" ? <Badge tone="info">new</Badge> : <>–</>;
  const percent = Math.round((factor - 1) * 100);
  return (
    <>
      {statement.change === "slower" ? (
        <Badge tone="warning">{isHugeFactor(factor) ? "much" : formatFactor(factor)} slower</Badge>
      ) : (
        `${percent > 0 ? "+" : percent < 0 ? "−" : ""}${Math.abs(percent)}%`
      )}
      <span class="second-line">was {formatDuration(statement.previous_latency_ns?.p95 ?? null)}</span>
    </>
  );
}

function StatementCell({ statement: { id, statement, collection, callers } }: { statement: Statement }) {
  return (
    <>
      <a class="statement" href={linkHere({ statement: id })} aria-current={id === parameter("statement") || undefined}>
        <code>
          <bdi title={displayName(statement)}>{displayName(shortenStatement(statement))}</bdi>
        </code>
      </a>
      <span class="second-line">
        {collection && (
          <>
            in <Name value={collection} />,{" "}
          </>
        )}
        from <Names values={callers.map((caller) => caller.service)} />
      </span>
    </>
  );
}

/** Says which calls the statements leave out. */
function Coverage({ answer: { statements, sample_share, meta } }: { answer: Statements }) {
  const notes = [
    meta.kept_from && `Spans before ${formatTime(meta.kept_from)} are deleted, so their statements are missing.`,
    sample_share !== null &&
      `Estimated from a sample of ${formatPercent(sample_share)} of the calls. Rare statements may be missing; ` +
        "select a shorter time range to include every call.",
    statements.length === 0 && "No statements were found.",
  ].filter(Boolean);
  return notes.length > 0 ? <p class="notice">{notes.join(" ")}</p> : null;
}
