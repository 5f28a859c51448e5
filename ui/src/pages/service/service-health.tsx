/** The present health of a service, its checks and what it depends on. */
import { nodeSeverity } from "../../api/alert-summary";
import { type QueryResult, useQuery } from "../../api/query";
import type { Dependency, ServiceHealth } from "../../api/schemas";
import type { Operation } from "../../api/types";
import { Card } from "../../components/card";
import { EmptyState } from "../../components/empty-state";
import { Name } from "../../components/name";
import { Placeholder } from "../../components/placeholder";
import { Loading, QueryContent } from "../../components/query-content";
import { ServiceLink } from "../../components/service-link";
import { NodeAlertLink } from "../../components/severity";
import { StateLabel } from "../../components/state";
import { type Column, Table } from "../../components/table";
import { PageState } from "../../shell/slots";
import { link } from "../../state/location";
import { formatSentence } from "../explain/sentence";
import type { Queue } from "../queues/types";
import { useQueueMarks } from "../services/queue-marks";
import { findRegressions } from "./regression";
import { viewLink } from "./views";

/** The worst checks and dependencies are enough for an overview. */
const MAX_ITEMS = 6;

interface Props {
  service: string;
  query: QueryResult<ServiceHealth>;
}

/** Return the state to show. Errors that are usual are no problem. */
export function shownState({ state, failure, reasons }: ServiceHealth | Dependency): string {
  return failure?.usual && reasons.length === 1 ? "usual errors" : state;
}

const isCalm = (state: string | undefined) => state === "healthy" || state === "unknown" || state === "usual errors";

export function useHealth(service: string): QueryResult<ServiceHealth> {
  return useQuery<ServiceHealth>(`/api/v1/services/${encodeURIComponent(service)}/health`, {}, { refetchOnUpdate: true });
}

interface StateProps {
  service: string;
  health: ServiceHealth | undefined;
  operations: readonly Operation[] | undefined;
  queues: readonly Queue[] | undefined;
}

/** The state in the header. It is never green beside an alert, a regression, or a queue that is behind. */
export function ServiceState({ service, health, operations, queues }: StateProps) {
  const isDelayed = useQueueMarks(queues).has(service);
  const hasRegression = Object.values(findRegressions(operations ?? [])).some(({ length }) => length > 0);
  const own = health && shownState(health);
  const state = isCalm(own) && isDelayed ? "delayed" : own;
  const isShown = state !== "healthy" || (operations && queues && !hasRegression && !nodeSeverity(service));
  return (
    <PageState>
      {state && isShown && (
        <span title="In the last 5 minutes">
          <StateLabel state={state} />
        </span>
      )}
      <NodeAlertLink name={service} />
    </PageState>
  );
}

/** The problems of the service now, its checks, and the dependencies that have a problem. */
export function HealthSummary({ service, query: { data, error } }: Props) {
  if (error) return error.status === 404 ? null : <p class="notice">The health is not known: {error.detail}</p>;
  if (!data) {
    return (
      <div class="service-health card">
        <Loading placeholder={<Placeholder width={320} />}>Loading the state…</Loading>
      </div>
    );
  }
  const { reasons, checks, dependencies } = data;
  const problems = dependencies.filter((other) => !isCalm(shownState(other)));
  const others = [
    problems.length > MAX_ITEMS && `${problems.length - MAX_ITEMS} more with a problem`,
    ...["healthy", "usual errors", "unknown"].map((name) => {
      const count = dependencies.filter((other) => shownState(other) === name).length;
      return count > 0 && `${count} ${name === "usual errors" ? "with " : ""}${name}`;
    }),
  ].filter(Boolean);
  return (
    <section class="service-health card" aria-label="Health">
      {reasons.length > 0 && (
        <p>
          <span class="quiet">Now</span>
          <StateLabel state={shownState(data)} /> <span>{formatSentence(reasons.join(", "))}</span>
        </p>
      )}
      {checks.length > 0 && (
        <p>
          <span class="quiet">Checks</span>
          {checks.slice(0, MAX_ITEMS).map(({ name, state }) => (
            <span key={name}>
              <StateLabel state={state} />{" "}
              <a href={link("/checks", { check: name })}>
                <Name value={name} />
              </a>
            </span>
          ))}
          {checks.length > MAX_ITEMS && <a href={link("/checks", { search: service })}>All {checks.length}</a>}
        </p>
      )}
      <p>
        <span class="quiet">Depends on</span>
        {problems.slice(0, MAX_ITEMS).map((other) => (
          <span key={`${other.type} ${other.name}`}>
            <StateLabel state={other.state} /> <DependencyLink {...other} /> <span class="quiet">({other.reasons[0]})</span>
          </span>
        ))}
        {others.length > 0 && <a href={viewLink(service, "dependencies")}>{others.join(", ")}</a>}
        {!dependencies.length && "nothing in the last 5 minutes"}
      </p>
    </section>
  );
}

function DependencyLink({ name, type }: Dependency) {
  if (type === "service") return <ServiceLink name={name} />;
  const href = type === "database" || type === "messaging" ? link(type === "database" ? "/databases" : "/queues", { name }) : link("/map", { service: name });
  return (
    <a href={href}>
      <Name value={name} />
    </a>
  );
}

const TYPES = { service: "Service", database: "Database", messaging: "Queue", external: "External", user: "User" };
const COLUMNS: readonly Column<Dependency>[] = [
  { title: "Dependency", cell: (row) => <DependencyLink {...row} />, sortValue: (row) => row.name, width: "auto" },
  { title: "State", cell: (row) => <StateLabel state={shownState(row)} />, sortValue: shownState, width: 8.5 },
  { title: "Reason", cell: (row) => row.reasons.length > 0 && <Name value={row.reasons.join(", ")} />, width: "auto", priority: 2 },
  { title: "Type", cell: (row) => TYPES[row.type], sortValue: (row) => row.type, priority: 3 },
  { title: "Called", cell: (row) => (row.depth === 1 ? "directly" : "indirectly"), priority: 3 },
];

export function DependencyTable({ service, query }: Props) {
  const none = (
    <EmptyState icon="map" title="No dependencies">
      This service has called nothing in the last 5 minutes.
    </EmptyState>
  );
  const actions = (
    <a class="button" href={link("/map", { service })}>
      Show on the map
    </a>
  );
  return (
    <Card title="Dependencies in the last 5 minutes" actions={actions} isFlush>
      {query.error?.status === 404 ? (
        none
      ) : (
        <QueryContent query={query}>
          {({ dependencies }) =>
            dependencies.length ? <Table caption="Dependencies" columns={COLUMNS} rows={dependencies} rowKey={(row) => `${row.type} ${row.name}`} /> : none
          }
        </QueryContent>
      )}
    </Card>
  );
}
