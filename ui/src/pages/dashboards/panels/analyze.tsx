import { analysisRows, listedRows, rowLink, rowName } from "../../../analyze/groups";
import { formatValue, measureTitle } from "../../../analyze/measures";
import { ANALYZE_PATH, type Analysis, DEFAULT_MIN_PEOPLE } from "../../../analyze/query";
import { AnalysisResult } from "../../../analyze/result";
import { range } from "../../../state/range";
import type { PanelOf } from "../types";
import { type Values, expandQuery, expandText } from "../variables";
import type { PanelKind, ViewProps } from "./kind";
import { SeriesValues } from "./series-values";
import { nameParameters, withSubject } from "./span-selection";

type Panel = PanelOf<"analyze">;

export const analyzeKind: PanelKind<Panel, Analysis> = {
  defaultTitle(panel) {
    const measures = panel.display === "table" ? panel.measures : [panel.sort || panel.measures[0]!];
    const title = withSubject(measures.map(measureTitle).join(", "), panel);
    return panel.group_by ? `${title} by ${panel.group_by}` : title;
  },
  load: (panel, values, fetch) =>
    fetch<Analysis>(ANALYZE_PATH, { ...range.value, ...toParameters(panel, values), series: `${panel.display === "chart"}` }),
  View: AnalyzeView,
  toRows: analysisRows,
  expand,
  link: (panel, values) => rowLink(toParameters(panel, values)),
};

function expand(panel: Panel, values: Values): Panel {
  const { service, operation, kind } = panel;
  const names = (text: string) => expandText(text, values, "");
  return {
    ...panel,
    ...nameParameters({ service, operation, kind }, panel.q, values),
    traces: expandQuery(panel.traces, values),
    group_by: names(panel.group_by),
    measures: panel.measures.map(names).filter((measure) => measure.trim()),
    sort: names(panel.sort),
  };
}

function toParameters(panel: Panel, values: Values) {
  const { id, type, title, description, width, height, notes, display, measures, checks, compare, min_people, ...others } = expand(panel, values);
  const hasMinimum = min_people !== DEFAULT_MIN_PEOPLE;
  return { ...others, ...(hasMinimum && { min_people }), measure: measures, checks: `${checks}`, compare: `${compare}` };
}

function AnalyzeView({ panel, data: answer, title, values, isTable }: ViewProps<Panel, Analysis>) {
  const parameters = toParameters(panel, values);
  const index = Math.max(0, parameters.measure.indexOf(parameters.sort));
  const isWithheld = answer.min_people && answer.total.n === 0;
  const series = listedRows(answer).map((row) => ({ name: rowName(answer, row), values: [row.values[index] ?? null] }));
  const format = (value: number) => formatValue(value, answer.measures[index]!.unit);
  return (
    <>
      {panel.display === "value" && !isWithheld && <SeriesValues {...{ title, series, format }} display="value" />}
      <AnalysisResult {...{ parameters, answer }} caption={title} parts={[panel.display]} chart={{ title, isTable }} />
    </>
  );
}
