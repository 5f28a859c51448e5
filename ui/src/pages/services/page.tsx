import { useState } from "preact/hooks";

import { useQuery } from "../../api/query";
import { comparedServicesRequest, queuesRequest } from "../../api/requests";
import type { Services } from "../../api/types";
import { lazy } from "../../components/lazy";
import { ParameterSelect } from "../../components/parameter-select";
import { QueryContent } from "../../components/query-content";
import { matchesSearch } from "../../components/search-field";
import { parameter } from "../../state/location";
import { isPhone } from "../../state/media";
import type { Queue, Queues } from "../queues/types";
import { ListFilters, NoMatches, matchesMark } from "./list-filters";
import { type MarkedService, useMarkedServices } from "./marked-services";
import { hasMark, hasProblem } from "./marks";
import { NoServices } from "./no-services";
import { ServiceTable } from "./service-table";

const MAX_CHARTED = 8;

// The table does not wait for the code of the charts.
const WorstCharts = lazy(async () => (await import("./worst-charts")).WorstCharts);

/** All services, the worst first. */
export function ServicesPage() {
  const list = useQuery<Services>(...comparedServicesRequest());
  const queues = useQuery<Queues>(...queuesRequest());
  return (
    <QueryContent query={list}>
      {(answer) =>
        answer.services.length ? <ServiceList answer={answer} queues={queues.data?.queues} /> : <NoServices newest={answer.meta.freshness} />
      }
    </QueryContent>
  );
}

function ServiceList({ answer, queues }: { answer: Services; queues: readonly Queue[] | undefined }) {
  const { services } = answer;
  const team = parameter("team");
  const teams = [...new Set(services.flatMap((service) => service.team ?? []))].sort();
  const candidates = useMarkedServices(answer, queues).filter((row) => matchesSearch(row.service) && (!team || row.team === team));
  const rows = candidates.filter(matchesMark);
  return (
    <>
      <ListFilters noun="service" total={services.length} rows={candidates}>
        <ParameterSelect label="Team" name="team" values={teams} />
      </ListFilters>
      <Charts rows={rows.filter((row) => row.requests > 0)} />
      {rows.length ? <ServiceTable rows={rows} /> : <NoMatches noun="service" />}
    </>
  );
}

/** The charts of the services with problems, or else of the first ones. On phones they would hide the table. */
function Charts({ rows }: { rows: readonly MarkedService[] }) {
  const [isOpen, setOpen] = useState(!isPhone.peek());
  // Only the first ones are drawn, and these marks show best in the charts.
  const isVisible = (row: MarkedService) => Number(hasMark(row, "failing") || hasMark(row, "slower"));
  const problems = rows.filter(hasProblem).sort((first, second) => isVisible(second) - isVisible(first));
  const names = (problems.length ? problems : rows).map((row) => row.service);
  if (!names.length) return null;
  const subject = names.length > MAX_CHARTED ? `the ${MAX_CHARTED} worst services` : problems.length ? "services with problems" : "";
  return (
    <details class="worst-charts" open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Charts{subject && ` of ${subject}`}</summary>
      {isOpen && <WorstCharts services={names.slice(0, MAX_CHARTED)} />}
    </details>
  );
}
