import { useQuery } from "../../api/query";
import type { MetricPromqlAnswer } from "../../api/schemas";
import { serviceInFilter } from "../../filter/conditions";
import type { PanelDraft, PanelOf } from "../dashboards/types";
import { environment } from "../../state/environment";
import { type Draft, NEW_RULE, draftsOfAnalysis, draftsOfQueries, draftsOfSpans } from "./draft";
import { RuleForm } from "./rule-form";

/** The form for a new rule, filled in from a chart. */
export function CreateAlert({ panel, close }: { panel: PanelDraft; close: () => void }) {
  switch (panel.type) {
    case "metric":
      return <MetricAlert panel={panel} close={close} />;
    case "promql":
    case "gauge":
    case "geomap":
    case "table": {
      const drafts = draftsOfQueries(panel, environment.value);
      return <RuleForm initial={drafts[0] ?? NEW_RULE} alternatives={drafts} close={close} />;
    }
    case "analyze": {
      const drafts = draftsOfAnalysis(panel, environment.value);
      const note = panel.person ? "A rule has no minimum of people, so its alerts can name smaller groups." : "";
      return <RuleForm initial={drafts[0]!} alternatives={drafts} note={note} close={close} />;
    }
    case "latency":
    case "heatmap": {
      const drafts = draftsOfSpans({ ...panel, type: "latency" }, environment.value);
      const note = "group_by" in panel && panel.group_by?.includes("|") ? "Of alternative attributes, a rule groups by the first." : "";
      return <RuleForm initial={drafts[0]!} alternatives={drafts} note={note} close={close} />;
    }
    case "logs": {
      const { q = "" } = panel;
      const [draft] = draftsOfAnalysis({ signal: "logs", q }, environment.value);
      return <RuleForm initial={{ ...draft!, name: `Logs of ${serviceInFilter(q) || "all services"} in 5 minutes` }} close={close} />;
    }
    default:
      return <RuleForm initial={NEW_RULE} close={close} />;
  }
}

function MetricAlert({ panel, close }: { panel: Partial<PanelOf<"metric">>; close: () => void }) {
  const { metric, metric_type: type, metric_unit: unit, monotonic, aggregation, group_by, q } = panel;
  const parameters = { metric, type, unit, monotonic, aggregation, group_by, q };
  const { data, error } = useQuery<MetricPromqlAnswer>("/api/v1/metrics/promql", parameters, {
    refetchOnUpdate: false,
  });
  const draft: Draft = { ...NEW_RULE, measure: "promql", name: metric ?? "", environment: environment.value };
  if (!data)
    return error ? (
      <RuleForm initial={draft} note={`Write the query yourself: ${error.detail}.`} close={close} />
    ) : null;
  const name = `${data.metric.name} (${data.metric.aggregation})`;
  // Units such as 1 and {request} only say that the value is a number.
  const valueUnit = data.metric.value_unit.replace(/^(1|\{.*\})(?=$|\/)/, "");
  return <RuleForm key={data.query} initial={{ ...draft, name, query: data.query, unit: valueUnit }} close={close} />;
}
