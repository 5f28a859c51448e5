import { useMemo, useState } from "preact/hooks";

import { alertSummary, nodeSeverity } from "../../api/alert-summary";
import { useQuery } from "../../api/query";
import { comparedServicesRequest } from "../../api/requests";
import type { Service, Services } from "../../api/types";
import { lazy } from "../../components/lazy";
import { ParameterSelect } from "../../components/parameter-select";
import { QueryContent } from "../../components/query-content";
import { matchesSearch } from "../../components/search-field";
import { ServiceLink } from "../../components/service-link";
import { RequestSparkline } from "../../components/sparkline";
import { type Column, Table } from "../../components/table";
import { requestsOnly, spanFilter } from "../../filter/conditions";
import { link, linkHere, parameter } from "../../state/location";
import type { Queue } from "../queues/types";
import { MarkedName, markedLength, numberColumns } from "./columns";
import { ListFilters, NoMatches, environmentCondition, matchesMark } from "./list-filters";
import { useMarkedQuery } from "./marked-query";
import { type Mark, type Marked, hasMark, markRows } from "./marks";
import { NoServices } from "./no-services";
import { useQueueMarks } from "./queue-marks";

const MAX_CHARTED = 8;
const MAX_NEW = 5;
const PHONE = "(max-width: 520px)";

// The table does not wait for the code of the charts.
const WorstCharts = lazy(async () => (await import("./worst-charts")).WorstCharts);

type Row = Marked<Service>;

/** All services, the worst first. */
export function ServicesPage() {
  const { list, queues } = useMarkedQuery(useQuery<Services>(...comparedServicesRequest()));
  return (
    <QueryContent query={list}>
      {(answer) =>
        answer.services.length || parameter("environment") ? (
          <ServiceList {...answer} queues={queues.data?.queues} />
        ) : (
          <NoServices newest={answer.meta.freshness} />
        )
      }
    </QueryContent>
  );
}

function ServiceList({ services, environments, meta, queues }: Services & { queues: readonly Queue[] | undefined }) {
  const queueMarks = useQueueMarks(queues);
  const furtherMarks = ({ service }: Service) => alertMarks(service).concat(queueMarks.get(service)?.[0] ?? []);
  const marked = useMemo(() => markRows(services, meta, furtherMarks), [services, queueMarks, alertSummary.value]);
  const team = parameter("team");
  const teams = [...new Set(services.flatMap((service) => service.team ?? []))].sort();
  const candidates = marked.filter((row) => matchesSearch(row.service) && (!team || row.team === team));
  const rows = candidates.filter(matchesMark);
  const withRequests = rows.filter((row) => row.requests > 0).map((row) => row.service);
  // A filter makes the charts read spans. They need it only if the list did, because rollups mix environments.
  const q = meta.tier === "raw" ? environmentCondition() : "";
  return (
    <>
      <ListFilters noun="service" total={services.length} rows={candidates} environments={environments ?? []}>
        <ParameterSelect label="Team" name="team" values={teams} />
      </ListFilters>
      <NewServices rows={rows} />
      {withRequests.length > 0 && <Charts services={withRequests} q={q} />}
      {rows.length ? (
        <Table caption="Services" columns={columns(rows)} rows={rows} rowKey={(row) => row.service} />
      ) : (
        <NoMatches noun="service" />
      )}
    </>
  );
}

/** The charts of the first services. On phones they start collapsed, because they would hide the table. */
function Charts({ services, q }: { services: readonly string[]; q: string }) {
  const [isOpen, setOpen] = useState(() => !window.matchMedia(PHONE).matches);
  return (
    <details class="worst-charts" open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{services.length > MAX_CHARTED ? `Charts of the ${MAX_CHARTED} worst services` : "Charts"}</summary>
      {isOpen && <WorstCharts services={services.slice(0, MAX_CHARTED)} q={q} />}
    </details>
  );
}

/** The newest services, which can be far down in the table. */
function NewServices({ rows }: { rows: readonly Row[] }) {
  const newest = rows.filter((row) => hasMark(row, "new")).sort((a, b) => Number(b.first_seen) - Number(a.first_seen));
  if (!newest.length) return null;
  return (
    <p class="new-services" role="group" aria-label="New services">
      <span class="quiet">New:</span>
      {newest.slice(0, MAX_NEW).map(({ service }) => (
        <ServiceLink key={service} name={service} />
      ))}
      {newest.length > MAX_NEW && <a href={linkHere({ mark: "new" })}>and {newest.length - MAX_NEW} more</a>}
    </p>
  );
}

function alertMarks(service: string): Mark[] {
  const severity = nodeSeverity(service);
  if (!severity) return [];
  const href = link("/alerts", { node: service });
  return [{ kind: "alerting", text: `${severity} alert`, title: "Show the incident", severity, href }];
}

function columns(rows: readonly Row[]): Column<Row>[] {
  const filter = (row: Row, minDuration: number | null) => requestsOnly(spanFilter(row.service, { minDuration }));
  return [
    {
      title: "Service",
      cell: (row) => (
        <MarkedName marks={row.marks}>
          <ServiceLink name={row.service} />
        </MarkedName>
      ),
      sortValue: (row) => row.service,
      width: "auto",
      length: (row) => markedLength(row.service, row.marks),
    },
    { title: "Over time", cell: (row) => <RequestSparkline {...row} />, width: 11, priority: 4 },
    ...numberColumns(rows, "Requests", filter).columns,
    {
      title: "Map",
      cell: (row) => <a href={link("/map", { service: row.service })}>show</a>,
      width: 4.75,
      priority: 4,
    },
  ];
}
