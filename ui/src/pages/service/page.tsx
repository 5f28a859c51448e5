import { isAlertingOff } from "../../api/alert-summary";
import { useQuery } from "../../api/query";
import type { PodsAnswer } from "../../api/schemas";
import { Card } from "../../components/card";
import { EmptyState } from "../../components/empty-state";
import { ExplainLink } from "../../components/explain-link";
import { Icon } from "../../components/icon";
import { LatestData } from "../../components/latest-data";
import { lazy } from "../../components/lazy";
import { QueryContent } from "../../components/query-content";
import { RepeatedSteps } from "../../components/repeated-steps";
import { Tabs } from "../../components/tabs";
import { spanFilter } from "../../filter/conditions";
import { PageMenuItems } from "../../shell/slots";
import { environment } from "../../state/environment";
import { link, pathSegments } from "../../state/location";
import { range } from "../../state/range";
import type { Queues } from "../queues/types";
import { BudgetTiles } from "../slos/budget-tiles";
import { ServiceInstances } from "./instances/tab";
import { OperationList, WorstOperations } from "./operations";
import { useOperations } from "./operations-query";
import { RegressionCard } from "./regression-card";
import { ReleaseDiff } from "./release-diff";
import { OperationCharts, ServiceCharts } from "./service-charts";
import { ServiceComparison } from "./service-comparison";
import { ServiceExceptions } from "./service-exceptions";
import { DependencyTable, HealthSummary, ServiceState, useHealth } from "./service-health";
import { ServiceQueues } from "./service-queues";
import { useTimeMarks } from "./time-marks";
import { ReleaseList } from "./version-table";
import { type View, selectedView, viewLink, VIEWS } from "./views";
import "./service.css";

const ServiceAlerts = lazy(async () => (await import("./service-alerts")).ServiceAlerts);
const ServiceInstrumentation = lazy(async () => (await import("./service-instrumentation")).ServiceInstrumentation);

const VIEWS_WITH_MARKS: readonly View[] = ["", "operations", "releases", "alerts"];

/** The service that the URL names. */
export function ServicePage() {
  const service = pathSegments.value.slice(1).join("/");
  return <Service key={service} service={service} />;
}

function Service({ service }: { service: string }) {
  const view = selectedView();
  const list = useOperations(service);
  const queues = useQuery<Queues>("/api/v1/queues", range.value);
  const health = useHealth(service);
  const marks = useTimeMarks(service, health.data, VIEWS_WITH_MARKS.includes(view));
  const views = (Object.keys(VIEWS) as View[]).filter((name) => name !== "alerts" || !isAlertingOff.value);
  const isEmpty = list.data?.operations.length === 0;
  const operations = (Content: typeof OperationList) => (
    <QueryContent query={list}>
      {(answer) => (isEmpty ? <NoSpans service={service} newest={answer.meta.freshness} /> : <Content service={service} health={health.data} queues={queues.data?.queues} {...answer} />)}
    </QueryContent>
  );
  return (
    <>
      <ServiceState service={service} health={health.data} operations={list.data?.operations} queues={queues.data?.queues} />
      <Links service={service} />
      <div class="service-tabs">
        <Tabs tabs={views.map((name) => ({ title: VIEWS[name], href: viewLink(service, name), isCurrent: name === view }))} />
        <a href={link("/traces", { q: spanFilter(service) })}>Traces</a>
        <a href={link("/logs", { service })}>Logs</a>
        <ExplainLink service={service}>Explain what changed</ExplainLink>
      </div>
      <div class="stack service-page">
        {view === "" && (
          <>
            {list.data && <RegressionCard service={service} operations={list.data.operations} marks={marks} />}
            <ServiceQueues service={service} query={queues} />
            <HealthSummary service={service} query={health} />
            <div class="tiles budget-tiles">
              <BudgetTiles service={service} />
            </div>
            {!isEmpty && <ServiceCharts service={service} marks={marks} />}
            {operations(WorstOperations)}
            {list.data?.operations.some(({ errors }) => errors > 0) && <ServiceExceptions service={service} isSummary />}
            {list.data && !isEmpty && <ServiceComparison service={service} marks={marks} />}
          </>
        )}
        {view === "operations" && (
          <>
            {!isEmpty && <OperationCharts service={service} operations={list.isLoading ? undefined : list.data?.operations} marks={marks} />}
            {operations(OperationList)}
            <RepeatedSteps service={service} />
          </>
        )}
        {view === "errors" && <ServiceExceptions service={service} />}
        {view === "instances" && <ServiceInstances service={service} />}
        {view === "dependencies" && <DependencyTable service={service} query={health} />}
        {view === "releases" && (
          <>
            {marks.versions && <ServiceComparison service={service} marks={marks} prefersVersions />}
            <ReleaseDiff releases={marks.ownReleases ?? []} />
            <ReleaseList releases={marks.ownReleases} />
          </>
        )}
        {view === "instrumentation" && <ServiceInstrumentation service={service} />}
        {view === "alerts" && <ServiceAlerts service={service} alerts={marks.alerts} />}
      </div>
    </>
  );
}

function Links({ service }: { service: string }) {
  return (
    <PageMenuItems>
      <a href={link("/traces", { q: `${spanFilter(service)} and status = error` })}>
        <Icon name="traces" /> Failed traces
      </a>
      <a href={link("/map", { service })}>
        <Icon name="map" /> Show on the map
      </a>
      {!isAlertingOff.value && (
        <>
          <a href={link("/rules", { new: "1", service })}>
            <Icon name="alerts" /> New rule
          </a>
          <a href={link("/slos", { new: "1", service })}>
            <Icon name="slos" /> New SLO
          </a>
        </>
      )}
      <hr />
    </PageMenuItems>
  );
}

function NoSpans({ service, newest }: { service: string; newest: string | null }) {
  const path = `/api/v1/services/${encodeURIComponent(service)}/pods`;
  const hasPods = useQuery<PodsAnswer>(path, { ...range.value, limit: 1 }, { refetchOnUpdate: false }).data?.pods[0];
  const action = (
    <a class="button" href={hasPods ? viewLink(service, "instances") : link("/services")}>
      {hasPods ? "Show its pods" : "Show all services"}
    </a>
  );
  return (
    <Card>
      <EmptyState icon="services" title="No spans" action={action}>
        No service of this name sent spans {environment.value && "in this environment and "}in this time range.{" "}
        {newest && <LatestData freshness={newest} />}
      </EmptyState>
    </Card>
  );
}
