import type { SlosAnswer } from "../../api/schemas";
import { Badge } from "../../components/badge";
import { Card } from "../../components/card";
import { EmptyState } from "../../components/empty-state";
import { Icon } from "../../components/icon";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { ReadOnlyNotice } from "../../components/read-only-notice";
import { ServiceLink } from "../../components/service-link";
import { type Column, Table } from "../../components/table";
import { formatFactor, plural } from "../../format";
import { PageActions } from "../../shell/slots";
import { parameter, pathSegments, setParameters } from "../../state/location";
import { writeAttributes } from "../rules/requests";
import { sloLink, useSlos } from "./requests";
import { type Slo, describeObjective, formatAttained, formatBudget, stateOf } from "./slo";
import { SloForm } from "./slo-form";
import { SloView } from "./slo-view";
import "./slos.css";

const COLUMNS: readonly Column<Slo>[] = [
  { title: "State", cell: (slo) => <Badge tone={stateOf(slo).tone}>{stateOf(slo).text}</Badge>, width: 10.75 },
  {
    title: "Name",
    cell: ({ name }) => (
      <a href={sloLink(name)}>
        <Name value={name} />
      </a>
    ),
    sortValue: ({ name }) => name,
    width: "auto",
  },
  {
    title: "Service",
    cell: ({ service }) => service && <ServiceLink name={service} />,
    sortValue: ({ service }) => service ?? "",
    width: 8,
    priority: 4,
  },
  {
    title: "Objective",
    cell: (slo) => (
      <span class="quiet" title={describeObjective(slo)}>
        {describeObjective(slo)}
      </span>
    ),
    width: "auto",
    priority: 3,
  },
  {
    title: "Current",
    cell: formatAttained,
    sortValue: ({ errors, total }) => (total ? errors / total : -1),
    width: 6,
    priority: 2,
  },
  {
    title: "Budget left",
    cell: (slo) => <BudgetBar slo={slo} />,
    sortValue: ({ remaining }) => -remaining,
    width: 11.5,
    priority: 2,
  },
  {
    title: "Burn rate",
    cell: ({ burn_rates: { "1h": rate } }) => (rate == null ? "–" : formatFactor(rate)),
    sortValue: ({ burn_rates }) => burn_rates["1h"] ?? -1,
    width: 6.5,
    priority: 3,
  },
];

/** All objectives, or the one in the path. The parameter `new` opens the form, with the service in `service`. */
export function SlosPage() {
  const name = pathSegments.value[1];
  return name === undefined ? <SloList /> : <SloView key={name} name={name} />;
}

function SloList() {
  const query = useSlos<SlosAnswer>("/api/v1/slos");
  const createButton = (
    <button
      type="button"
      class="main"
      {...writeAttributes("create SLOs")}
      onClick={() => setParameters({ new: "1" }, { replace: true })}
    >
      <Icon name="plus" />
      New SLO
    </button>
  );
  return (
    <>
      <ReadOnlyNotice />
      <QueryContent query={query}>
        {({ slos }) =>
          slos.length ? (
            <Card isFlush title={plural(slos.length, "SLO")}>
              <PageActions>{createButton}</PageActions>
              <Table
                caption="SLOs"
                columns={COLUMNS}
                rows={slos.toSorted((a, b) => a.remaining - b.remaining)}
                rowKey={({ name }) => name}
              />
            </Card>
          ) : (
            <Card>
              <EmptyState icon="slos" title="No SLOs yet" action={createButton}>
                A service level objective says how many requests must succeed, and alerts when failures use up its error
                budget too fast.
              </EmptyState>
            </Card>
          )
        }
      </QueryContent>
      {parameter("new") && (
        <SloForm
          service={parameter("service")}
          close={() => setParameters({ new: "", service: "" }, { replace: true })}
        />
      )}
    </>
  );
}

function BudgetBar({ slo }: { slo: Slo }) {
  return (
    <span class={`budget-bar tone-${stateOf(slo).tone}`}>
      <span>
        <i style={{ width: `${slo.total ? Math.max(0, slo.remaining) * 100 : 0}%` }} />
      </span>
      {formatBudget(slo)}
    </span>
  );
}
