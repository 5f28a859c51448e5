import { useMemo } from "preact/hooks";

import { type GaugeParameters, gaugeUnit, parseGauge } from "../../analyze/gauge";
import { rowLink } from "../../analyze/groups";
import { useQuery } from "../../api/query";
import { useReleases } from "../../api/releases";
import type { LatencyOverTime } from "../../api/types";
import { Chart, ChartPlaceholder } from "../../components/chart";
import { promqlPanel } from "../../components/chart-menu";
import { type ChartProps, ERROR_COLOUR, type Marker } from "../../components/chart-series";
import { ErrorNotice } from "../../components/query-content";
import { MEASURES, measureChart } from "../../components/red-measures";
import { formatExactPercent, formatFactor, metricFormat } from "../../format";
import { link, parameter, setParameters } from "../../state/location";
import { range, selectTimeRange } from "../../state/range";
import type { Alert, Incident, Rule } from "../alerts/types";
import { isSeriesOf, useAlertRules, useRuleValues } from "../rules/alert-rules";
import { incidentNodes } from "./period";

const HEIGHT = 220;
const MAX_SERIES = 8;
const VIEWS = { errors: "Errors", latency: "Latency", requests: "Requests", rule: "Rule" };
type View = keyof typeof VIEWS;

/** What the label `type` of the built-in rules for services reports. */
const VIEWS_BY_TYPE = new Map<string | undefined, View>([
  ["errors", "errors"],
  ["high-latency", "latency"],
  ["peer-down", "requests"],
]);

interface Props {
  incident: Incident;
  /** The most severe first. */
  alerts: readonly Alert[];
}

/** The requests of the incident's services, or the value of its rule, with the incident marked. */
export function IncidentChart({ incident, alerts }: Props) {
  const { began, repaired, severity, cause } = incident;
  const services = incidentNodes(incident).slice(0, MAX_SERIES);
  const parameters = { ...range.value, services: services.toSorted(), group_by: "service", spans: "entry" };
  const { data, error } = useQuery<LatencyOverTime>(services.length ? "/api/v1/latency" : "", parameters);
  const { releases } = useReleases(services);
  const rules = useAlertRules(alerts);
  const markers = useMemo<Marker[]>(
    () => [{ name: "Incident", severity, from: Number(began) / 1e9, to: repaired ? Number(repaired) / 1e9 : Number.MAX_SAFE_INTEGER }],
    [severity, began, repaired],
  );

  const [lead] = rules ?? [];
  const views = (Object.keys(VIEWS) as View[]).filter((view) => (view === "rule" ? lead : data?.series.length));
  const byCause = cause?.basis === "failures" ? "errors" : cause?.basis === "latency" ? "latency" : undefined;
  const preferred = [parameter("chart"), VIEWS_BY_TYPE.get(alerts[0]?.labels["type"]), "rule", byCause, views[0]];
  const view = preferred.find((name): name is View => views.includes(name as View));
  const origins = incident.origins.length || !cause ? incident.origins : [cause.node];
  const chart = useMemo(
    () => data && view && view !== "rule" && markOrigins(measureChart(MEASURES[view], data), origins),
    [data, view, JSON.stringify(origins)],
  );

  if (!rules || (services.length && !data && !error)) return <ChartPlaceholder title="Requests" height={HEIGHT} />;
  if (!view) return error ? <ErrorNotice error={error} /> : null;
  const actions = views.length > 1 && (
    <div class="choice" role="group" aria-label="Chart">
      {views.map((name) => (
        <button key={name} type="button" aria-pressed={name === view} onClick={() => setParameters({ chart: name }, { replace: true })}>
          {VIEWS[name]}
        </button>
      ))}
    </div>
  );
  const common = { markers, releases, actions, height: HEIGHT, onSelect: selectTimeRange };
  if (view === "rule" || !chart) return lead ? <RuleChart rule={lead} alerts={alerts} {...common} /> : null;
  const threshold = view === "errors" && rules.find(({ unit, labels }) => unit === "ratio" && labels["type"] === "errors")?.threshold;
  const service = services.find((name) => data?.series.some(({ group }) => group["service"] === name)) ?? "";
  return (
    <Chart
      {...chart}
      {...common}
      {...(threshold ? { threshold: { value: threshold } } : {})}
      title={chart.series.length === 1 ? `${chart.title} of ${chart.series[0]!.name}` : chart.title}
      panel={{ type: "latency", measure: MEASURES[view].panelMeasure, service }}
    />
  );
}

/** Among several services, draw the origins thick. A single one is also red. */
function markOrigins(chart: ChartProps, origins: readonly string[]): ChartProps {
  if (chart.series.length < 2) return chart;
  const style = { width: 3.5, ...(origins.length === 1 && { colour: ERROR_COLOUR }) };
  const series = chart.series.map((line) =>
    line.service && origins.includes(line.service) ? { ...line, ...style, name: `${line.name} (origin)` } : line,
  );
  return { ...chart, series };
}

interface RuleProps extends Pick<ChartProps, "markers" | "releases" | "actions" | "height" | "onSelect"> {
  rule: Rule;
  alerts: readonly Alert[];
}

/** The series behind the alerts of a rule, with its threshold. */
function RuleChart({ rule, alerts, actions, ...props }: RuleProps) {
  const { name, title, query, threshold } = rule;
  const analysis = parseGauge(query);
  const unit = rule.unit || (analysis ? gaugeUnit(analysis.measure) : "");
  const { data, error, language } = useRuleValues(rule, { minPauseMs: 30_000 });
  const series = useMemo(() => {
    const own = data?.series.filter((line) => alerts.some((alert) => alert.name === name && isSeriesOf(alert, line))) ?? [];
    return (own.length ? own : (data?.series ?? [])).slice(0, MAX_SERIES);
  }, [data, alerts]);
  const format = unit === "ratio" ? formatExactPercent : unit === "times" ? formatFactor : metricFormat(unit).format;
  if (!data && !error) return <ChartPlaceholder title={title} height={HEIGHT} />;
  return (
    <>
      {error && <ErrorNotice error={error} />}
      <Chart
        {...{ title, format, series }}
        {...props}
        actions={
          <>
            {analysis && <AnalysisLink analysis={analysis} />}
            {actions}
          </>
        }
        {...(threshold === null ? {} : { threshold: { value: threshold } })}
        times={data?.times ?? []}
        {...(language === "promql" && { panel: promqlPanel(title, "", { "": query }) })}
      />
    </>
  );
}

/** A link to the search of an analysis, or to its groups, which lead to their traces or records. */
function AnalysisLink({ analysis: { measure, ...parameters } }: { analysis: GaugeParameters }) {
  const { signal, group_by } = parameters;
  const search = rowLink(parameters);
  const text = signal === "logs" ? "Show logs" : "Show traces";
  return group_by ? <a href={link(search, { view: "analyze", group_by, measure })}>{text} by group</a> : <a href={search}>{text}</a>;
}
