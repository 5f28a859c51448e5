import { useState } from "preact/hooks";

import type { BurnCondition, SloDetailsAnswer } from "../../api/schemas";
import { Badge } from "../../components/badge";
import { Card, Tile } from "../../components/card";
import { EmptyState } from "../../components/empty-state";
import { Icon } from "../../components/icon";
import { withManualLinks } from "../../components/manual-link";
import { QueryContent } from "../../components/query-content";
import { ServiceLink } from "../../components/service-link";
import { type Column, Table } from "../../components/table";
import { joinConditions, minDurationCondition, requestsOnly, spanFilter } from "../../filter/conditions";
import { describeLength, formatCount, formatFactor } from "../../format";
import { PageActions, PageMenuItems, PageState } from "../../shell/slots";
import { environmentCondition } from "../../state/environment";
import { link, navigate } from "../../state/location";
import { useTitle } from "../../state/title";
import { useReceivers } from "../receivers/use-receivers";
import { changeAtOnce, writeAttributes } from "../rules/requests";
import { BadRequestsChart, BurnDownChart } from "./budget-charts";
import { sloPath, useSlos } from "./requests";
import { type Slo, budgetTone, describeObjective, describeWindow, formatAttained, formatBudget, stateOf } from "./slo";
import { SloForm, bodyOf } from "./slo-form";

/** The page of one objective. */
export function SloView({ name }: { name: string }) {
  const query = useSlos<SloDetailsAnswer>(sloPath(name));
  useTitle(name);
  if (query.error?.status !== 404) return <QueryContent query={query}>{(slo) => <Details slo={slo} />}</QueryContent>;
  return (
    <EmptyState
      icon="slos"
      title="This SLO does not exist"
      action={
        <a class="button" href={link("/slos")}>
          Show all SLOs
        </a>
      }
    >
      It may have been deleted.
    </EmptyState>
  );
}

function Details({ slo }: { slo: SloDetailsAnswer }) {
  const [isEditing, setEditing] = useState(false);
  const { name, source, service, total, errors, remaining, objective, burn_rates } = slo;
  const { has_default: hasDefault = true, receivers } = useReceivers().data ?? {};
  const state = stateOf(slo);
  const traces = badRequestFilter(slo);
  const burn = burn_rates["1h"];
  // In binary, 100 - 99.9 is slightly less than 0.1.
  const allowed = Number(((total * (100 - objective)) / 100).toPrecision(9));
  const remove = async () => {
    navigate(link("/slos"));
    const body = bodyOf(slo, (receiver) => receivers?.some((known) => known.name === receiver) ?? true);
    await changeAtOnce(["DELETE", sloPath(name)], `Deleted the SLO ${name}.`, ["PUT", sloPath(name), body]);
  };
  return (
    <div class="stack">
      <PageState>
        <Badge tone={state.tone}>{state.text}</Badge>
      </PageState>
      {source === "api" && (
        <>
          <PageActions>
            <button type="button" class="main" {...writeAttributes("change SLOs")} onClick={() => setEditing(true)}>
              <Icon name="edit" />
              Edit
            </button>
          </PageActions>
          <PageMenuItems>
            <button type="button" class="danger" {...writeAttributes("delete SLOs")} onClick={() => void remove()}>
              <Icon name="trash" /> Delete SLO
            </button>
          </PageMenuItems>
        </>
      )}
      {slo.warnings.map((warning) => (
        <p key={warning} class="notice caution">
          {withManualLinks(warning)}
        </p>
      ))}
      <div class="slo-summary">
        <div>
          <h2>Target: {describeObjective(slo)}</h2>
          <p class="quiet">
            {service && (
              <span>
                Service <ServiceLink name={service} />
              </span>
            )}
            {slo.total_query && <code>{`${slo.errors_query} of ${slo.total_query}`}</code>}
            <span>Notifies {slo.labels["receiver"] ?? (hasDefault ? "the default receivers" : "nobody")}</span>
            {source !== "api" && <span>Read-only, defined in {source}</span>}
          </p>
        </div>
        {traces && errors > 0 && (
          <a class="button" href={link("/traces", { q: traces, range: latestBadRange(slo), from: "", to: "" })}>
            <Icon name="traces" />
            View failing traces
          </a>
        )}
      </div>
      <div class="tiles">
        <Tile label="Good requests" value={formatAttained(slo)} detail={`Target ${objective}%`} />
        <Tile
          label="Error budget"
          value={formatBudget(slo)}
          tone={budgetTone(slo)}
          detail={
            remaining < 0
              ? `${formatFactor(1 - remaining)} the budget was used`
              : `Left of ${formatCount(Math.floor(allowed))} bad requests`
          }
        />
        <Tile
          label="Burn rate, last hour"
          value={burn == null ? "–" : formatFactor(burn)}
          tone={(burn ?? 0) > 1 ? "warning" : undefined}
          detail={`At 1×, the budget lasts ${describeWindow(slo.window_ns)}`}
        />
        <Tile
          label="Bad requests"
          value={formatCount(Math.round(errors))}
          detail={`Of ${formatCount(Math.round(total))} requests`}
        />
      </div>
      {slo.points.length > 0 ? (
        <div class="charts">
          <BurnDownChart {...{ slo, traces }} />
          <BadRequestsChart {...{ slo, traces }} />
        </div>
      ) : (
        <Card>
          <EmptyState icon="slos" title="No requests yet">
            The burn-down appears when requests of this SLO arrive.
          </EmptyState>
        </Card>
      )}
      <BurnAlerts slo={slo} />
      {isEditing && <SloForm stored={slo} close={() => setEditing(false)} />}
    </div>
  );
}

function BurnAlerts({ slo: { conditions, burn_rates } }: { slo: SloDetailsAnswer }) {
  const rateIn = (window: string, limit: number) => {
    const rate = burn_rates[window];
    return (
      <>
        <span class={rate != null && rate > limit ? "bad" : ""}>{rate == null ? "–" : formatFactor(rate)}</span>{" "}
        <span class="quiet">in {describeLength(window)}</span>
      </>
    );
  };
  const columns: readonly Column<BurnCondition>[] = [
    { title: "Severity", cell: ({ severity }) => severity, width: "auto", priority: 2 },
    { title: "Threshold", cell: ({ burn_rate }) => `${burn_rate}×`, width: "auto" },
    { title: "Long window", cell: ({ long_window, burn_rate }) => rateIn(long_window, burn_rate), width: "auto" },
    { title: "Short window", cell: ({ short_window, burn_rate }) => rateIn(short_window, burn_rate), width: "auto" },
  ];
  return (
    <Card
      isFlush
      title="Burn rates"
      actions={<small class="quiet">An alert fires if both windows are above the threshold</small>}
    >
      <Table caption="Burn rates" columns={columns} rows={conditions} rowKey={({ long_window }) => long_window} />
    </Card>
  );
}

function badRequestFilter({ service, environment, operation, faster_than_ns, total_query }: Slo): string | undefined {
  if (!service || total_query) return undefined;
  const isBad = faster_than_ns ? `(status = error or ${minDurationCondition(faster_than_ns)})` : "status = error";
  return requestsOnly(joinConditions([spanFilter(service, operation ? { operation } : {}), environmentCondition(environment ?? ""), isBad]));
}

/** Return the shortest time range that has the latest bad requests. */
function latestBadRange({ points, step_ns }: SloDetailsAnswer): string {
  const hours = ((points.length - points.findLastIndex(({ errors }) => errors > 0)) * step_ns) / 3600e9;
  return hours <= 1 ? "1h" : hours <= 24 ? "24h" : `${Math.ceil(hours / 24)}d`;
}
