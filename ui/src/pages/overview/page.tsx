import { alertSummary } from "../../api/alert-summary";
import { type QueryResult, useQuery } from "../../api/query";
import { comparedServicesRequest, incidentsRequest, queuesRequest } from "../../api/requests";
import type { ChecksAnswer, IncidentsAnswer } from "../../api/schemas";
import type { Services } from "../../api/types";
import { Card } from "../../components/card";
import { lazy } from "../../components/lazy";
import { Placeholder, PlaceholderRows } from "../../components/placeholder";
import { ErrorNotice, QueryContent } from "../../components/query-content";
import { plural } from "../../format";
import { link } from "../../state/location";
import { isLive } from "../../state/range";
import { useAlertQuery } from "../alerts/requests";
import { incidentNodes } from "../incident/period";
import { AlertingProblems } from "../incidents/alerting-problems";
import { IncidentRow } from "../incidents/incident-row";
import { NoReceiverNotice } from "../incidents/no-receiver-notice";
import { needsAttention } from "../incidents/text";
import type { Queues } from "../queues/types";
import { useMarkedServices } from "../services/marked-services";
import { hasChanged, hasMark, hasProblem, isRetired } from "../services/marks";
import { NoServices } from "../services/no-services";
import { ServiceTable } from "../services/service-table";
import { isRealService } from "../start/real-services";
import { RecentChanges, useReleaseList } from "./changes";
import { Figures, useIncoming } from "./figures";
import { FillingHosts } from "./filling-hosts";
import { writeHeadline } from "./headline";
import { IncidentTrend } from "./incident-trend";
import { LatestChange } from "./latest-change";
import "./overview.css";
import { RARELY } from "./pace";
import { SystemMap } from "./system-map";

const MAX_INCIDENTS = 3;
/** The heights of a row of the table of services, and of the headers above the rows. */
const [ROW_HEIGHT, HEADERS_HEIGHT] = [53, 150];
const MIN_ROWS = 8;
/** Up to so many services are all shown, because a link for the last few would not be worth the space that it saves. */
const MAX_COMPLETE_ROWS = 20;

const FirstStart = lazy(async () => (await import("../start/first-start")).FirstStart);

/** What is wrong, why, and what has changed. */
export function OverviewPage() {
  const list = useQuery<Services>(...comparedServicesRequest());
  return useIsFirstStart(list.data) ? <FirstStart /> : <Overview list={list} />;
}

/** Whether nothing but a test trace has arrived. An incident, such as that of a check, matters more than the guide. */
function useIsFirstStart(inRange: Services | undefined): boolean {
  const hasRealService = ({ services }: Services) => services.some(({ service }) => isRealService(service));
  // The time range may lack both the test trace and real services.
  const isUnclear = inRange && !hasRealService(inRange) && inRange.meta.freshness !== null;
  const inMonth = useQuery<Services>(isUnclear ? "/api/v1/services" : "", { from: "now-30d", environment: "" }, RARELY).data;
  if (!inRange || hasRealService(inRange) || Object.values(alertSummary.value?.incidents ?? {}).some(Boolean)) return false;
  return inMonth ? !hasRealService(inMonth) : inRange.services.length > 0 || inRange.meta.freshness === null;
}

/** Return how many services fit into the window when their table is scrolled to its top. */
function countFittingRows(): number {
  return Math.max(MIN_ROWS, Math.floor((window.innerHeight - HEADERS_HEIGHT) / ROW_HEIGHT));
}

/** Each part appears with its own response. */
function Overview({ list }: { list: QueryResult<Services> }) {
  const query = useAlertQuery<IncidentsAnswer>(...incidentsRequest());
  const queues = useQuery<Queues>(...queuesRequest(), RARELY).data?.queues;
  const services = useMarkedServices(list.data, queues);
  const releases = useReleaseList();
  const incoming = useIncoming(services.length);
  const checkQuery = useQuery<ChecksAnswer>("/api/v1/checks", { limit: 1 }, { ...RARELY, refetchOnUpdate: true });
  const checks = checkQuery.data?.meta.counts;
  const incidents = (query.data?.incidents ?? [])
    .filter(({ ended }) => !ended || !isLive.value)
    .sort((first, second) => Number(needsAttention(second)) - Number(needsAttention(first)));
  const [active, problems] = [services.filter((row) => !isRetired(row)), services.filter(hasProblem)];
  const rows = (active.length ? active : services).slice(0, services.length > MAX_COMPLETE_ROWS ? countFittingRows() : undefined);
  const changed = active.filter(hasChanged);
  const withIncident = new Set(incidents.flatMap(incidentNodes));
  const showsChange = changed.length > 0 && !query.isLoading && !changed.some(({ service }) => withIncident.has(service));
  const count = (bySeverity: Record<string, number> = {}) => Object.values(bySeverity).reduce((sum, own) => sum + own, 0);
  const hasSummary = alertSummary.value && isLive.value;
  const { title, detail, tone } = writeHeadline({
    unhandled: hasSummary ? count(alertSummary.value?.unhandled) : incidents.filter(needsAttention).length,
    open: hasSummary ? count(alertSummary.value?.incidents) : incidents.filter(({ ended }) => !ended).length,
    services: active.length,
    problems: problems.length,
    usualErrors: active.filter((row) => hasMark(row, "usual errors")).length,
    failingChecks: isLive.value ? (checks?.down ?? 0) + (checks?.partial ?? 0) : 0,
    isComplete: queues !== undefined && !checkQuery.isLoading && !query.isLoading,
  });
  const hasHeadline = (list.data && !list.isLoading) || incidents.some(needsAttention);
  return (
    <div class="stack overview">
      {hasHeadline ? (
        <div>
          <h2 class={`headline tone-${tone}`}>{title}</h2>
          {detail && <p class="quiet">{detail}</p>}
        </div>
      ) : (
        !list.error && <Placeholder width={320} height={32} />
      )}
      <AlertingProblems />
      <NoReceiverNotice />
      {query.error && query.error.status !== 404 && <ErrorNotice error={query.error} />}
      {incidents.length > 0 && (
        <section class="incident-rows" aria-label="Incidents">
          {incidents.slice(0, MAX_INCIDENTS).map((incident) => (
            <IncidentRow key={incident.id} incident={incident}>
              {!list.isLoading && <IncidentTrend {...{ incident, services }} releases={releases.data ?? []} />}
            </IncidentRow>
          ))}
          {incidents.length > MAX_INCIDENTS && <a href={link("/incidents")}>Show all {plural(incidents.length, "incident")}</a>}
        </section>
      )}
      <FillingHosts />
      {showsChange && <LatestChange services={changed} />}
      <Figures {...{ incoming, checks }} isFailing={changed.some((row) => hasMark(row, "failing"))} />
      {services.length > 0 && <SystemMap services={services} canLoad={incoming.data !== undefined || !incoming.isLoading} />}
      {list.data && !services.length && !list.error ? (
        list.data.meta.freshness && <NoServices newest={list.data.meta.freshness} />
      ) : (
        <div class="split">
          <div>
            <QueryContent query={list} placeholder={<PlaceholderRows count={8} />}>
              {() => (
                <Card title="Services" actions={<a href={link("/services")}>{rows.length < services.length ? `Show all ${plural(services.length, "service")}` : "Open"}</a>} isFlush>
                  <ServiceTable rows={rows} />
                </Card>
              )}
            </QueryContent>
          </div>
          <RecentChanges list={list} services={services} releases={releases} />
        </div>
      )}
    </div>
  );
}
