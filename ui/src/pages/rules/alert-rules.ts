/** The rules behind alerts, and the values that they measure. */
import { useLoad, useQuery } from "../../api/query";
import type { RulesAnswer } from "../../api/schemas";
import { range, rangeBounds } from "../../state/range";
import type { Alert, Rule } from "../alerts/types";
import { type PromqlSeries, queryRange } from "../dashboards/panels/promql";
import { inLanguage, useRulePreview } from "./preview";

/** Return the rules of some alerts in their order, or undefined while they load. Alerts of other programs have none. */
export function useAlertRules(alerts: readonly Alert[]): Rule[] | undefined {
  const path = alerts.some(({ group }) => group) ? "/api/v1/alerts/rules" : "";
  const search = alerts.every(({ name }) => name === alerts[0]?.name) ? alerts[0]?.name : undefined;
  const { data, error } = useQuery<RulesAnswer>(path, { search }, { refetchOnUpdate: false });
  if (path && !data && !error) return undefined;
  return alerts.flatMap(({ group, name, labels }) => {
    const named = data?.groups.find(({ key }) => key === group)?.rules.filter((rule) => rule.name === name) ?? [];
    // Rules of a group can share a name, and differ in their severity.
    return named.find((rule) => rule.labels["severity"] === labels["severity"]) ?? named.slice(0, 1);
  });
}

/** Load the series of a rule in the selected time range. `step` is in seconds. */
export function useRuleValues({ id, query }: Rule, { minPauseMs, step }: { minPauseMs: number; step?: number }) {
  const preview = useRulePreview({ id });
  const language = preview.result?.language ?? "promql";
  const values = useLoad(
    preview.isLoading ? "" : JSON.stringify([query, language, range.value]),
    (fetch) => queryRange([{ expr: query, legend: "" }], new Map(), inLanguage(language, fetch), rangeBounds(), step),
    { minPauseMs },
  );
  return { ...values, language };
}

export function isSeriesOf(alert: Alert, { labels }: PromqlSeries): boolean {
  return Object.entries(labels).every(([name, value]) => name === "__name__" || alert.labels[name] === value);
}
