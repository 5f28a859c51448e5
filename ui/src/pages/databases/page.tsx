import { useQuery } from "../../api/query";
import type { DatabasesAnswer } from "../../api/schemas";
import { ERRORS_COLUMN, RATE_COLUMN, durationColumn } from "../../components/call-columns";
import { EmptyState } from "../../components/empty-state";
import { Name, Names } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { RepeatedSteps } from "../../components/repeated-steps";
import { SearchedTable } from "../../components/searched-table";
import { StateLabel } from "../../components/state";
import type { Column } from "../../components/table";
import { formatPercent } from "../../format";
import { link, parameter } from "../../state/location";
import { range } from "../../state/range";
import { DatabaseView } from "./database-view";
import "./databases.css";
import type { Database } from "./types";

const callerNames = ({ callers }: Database) => callers.map((caller) => caller.service);
const shownState = ({ state, failure }: Database) => (state === "failing" && failure?.usual ? "usual errors" : state);

const COLUMNS: readonly Column<Database>[] = [
  {
    title: "Database",
    cell: (database) => (
      <>
        <a href={link("/databases", { name: database.name })}>
          <Name value={database.name} />
        </a>
        <span class="second-line">
          {database.state !== "ok" && <StateLabel state={shownState(database)} />} called by{" "}
          <Names values={callerNames(database)} />
        </span>
      </>
    ),
    sortValue: (database) => database.name,
    width: "auto",
  },
  { ...RATE_COLUMN, priority: 2 },
  {
    ...ERRORS_COLUMN,
    cell: (database) => <span class={shownState(database) === "failing" ? "bad" : "quiet"}>{formatPercent(database.error_ratio)}</span>,
  },
  { ...durationColumn<Database>("p50", (database) => database.latency_ns.p50), priority: 4 },
  durationColumn("p95", (database) => database.latency_ns.p95),
  {
    ...durationColumn<Database>("p95, previous period", (database) => database.previous_latency_ns.p95),
    width: 11,
    priority: 3,
  },
  { ...durationColumn<Database>("Total time", (database) => database.total_ns), width: 7.5, priority: 3 },
];

/** All databases, or the one that the URL names. */
export function DatabasesPage() {
  const name = parameter("name");
  return <div class="databases">{name ? <DatabaseView key={name} name={name} /> : <DatabaseList />}</div>;
}

function DatabaseList() {
  const query = useQuery<DatabasesAnswer>("/api/v1/databases", range.value);
  return (
    <QueryContent query={query}>
      {({ databases }) =>
        databases.length > 0 ? (
          <div class="stack">
            <div>
              <SearchedTable caption="Databases" columns={COLUMNS} rows={databases} relatedNames={callerNames} />
            </div>
            <RepeatedSteps />
          </div>
        ) : (
          <EmptyState icon="databases" title="No calls to databases in this time range">
            Databases appear when client spans have the attribute{" "}
            <code>db.system.name</code> or <code>db.system</code>, which OpenTelemetry's instrumentation of database
            drivers sets.
          </EmptyState>
        )
      }
    </QueryContent>
  );
}
