import "./analyze.css";

import { useMemo } from "preact/hooks";

import { Chart } from "../components/chart";
import type { ChartProps } from "../components/chart-series";
import { Name } from "../components/name";
import { type Column, Table } from "../components/table";
import { plural } from "../format";
import { ChangeText, relativeChange } from "../pages/services/changes";
import { selectTimeRange } from "../state/range";
import { ATTRIBUTE_KEY } from "./choices";
import { analysisChart, keyText, rowLink, rowName } from "./groups";
import { AnalysisMap } from "./map";
import { formatValue, measureTitle } from "./measures";
import type { Analysis, AnalysisParameters, AnalysisRow } from "./query";

/** In rem. A table with more columns than fit scrolls to the side. */
const [MIN_KEY_WIDTH, MIN_MEASURE_WIDTH] = [8, 6.25];
/** In rem. It has room for the sign ≈. */
const ESTIMATE_WIDTH = 7.5;
/** The table with the default caption keeps the title of its sorted column in this parameter. */
export const SORT = "sort-groups";

interface Props {
  parameters: AnalysisParameters;
  /** The response to the parameters with `series=true`, as `useAnalysis` loads it. */
  answer: Analysis;
  /** The name of the table, which also names the parameter of its order in the URL. */
  caption?: string;
  /** Further properties of the chart, such as the `panel` that its menu saves. */
  chart?: Partial<ChartProps>;
  /** The parts to show. A panel draws values itself. */
  parts: readonly ("chart" | "map" | "table" | "value")[];
}

/** A chart or map of the measure by which the groups are sorted, and a table of all measures. */
export function AnalysisResult({ parameters, answer, caption = "Groups", chart, parts }: Props) {
  const { group_by, measures, groups, other, total } = answer;
  const sortIndex = Math.max(0, measures.findIndex(({ name }) => name === parameters.sort));
  const lines = useMemo(() => analysisChart(answer, sortIndex), [answer, sortIndex]);
  const noun = parameters.signal === "logs" ? "record" : "span";
  const columns = [...keyColumns(answer, parameters), ...measures.map((_, index) => measureColumn(answer, index))];
  const summary = other ? [other, total] : [total];
  const minWidth = (group_by.length || 1) * MIN_KEY_WIDTH + measures.length * MIN_MEASURE_WIDTH;
  const isEmpty = total.n === 0;
  const emptyText = answer.min_people
    ? `No group has at least ${answer.min_people} people.`
    : `No ${noun} in this time range matches the search.`;
  return (
    <div class="analysis" style={{ "--min-width": `${minWidth}rem` }}>
      {isEmpty && <p class="notice">{emptyText}</p>}
      {!isEmpty && parts.includes("chart") && <Chart {...lines} onSelect={selectTimeRange} {...chart} />}
      {!isEmpty && parts.includes("map") && <AnalysisMap answer={answer} index={sortIndex} />}
      {!isEmpty && parts.includes("table") && (
        <Table
          {...{ caption, columns }}
          {...(group_by.length ? { rows: groups, footer: summary } : { rows: summary })}
          rowKey={(row) => JSON.stringify([row.keys, row.literals, row === other])}
        />
      )}
      <p class="quiet">{describeBasis(answer, noun, sortIndex).join(" ")}</p>
    </div>
  );
}

function keyColumns(answer: Analysis, parameters: AnalysisParameters): Column<AnalysisRow>[] {
  const names = answer.group_by.length ? answer.group_by : ["Group"];
  return names.map((title, index) => {
    const text = (row: AnalysisRow) => (row.keys.length ? keyText(row.keys[index]!) : index ? "" : rowName(answer, row));
    const cell = (row: AnalysisRow) => {
      if (!text(row)) return null;
      const name = <Name value={text(row)} />;
      if (row === answer.total) return <a href={rowLink(parameters)}>{name}</a>;
      const hasFilter = row !== answer.other && (row.q !== null || row.traces !== null);
      return hasFilter ? <a href={rowLink(parameters, row)}>{name}</a> : name;
    };
    return { title, cell, sortValue: text, width: "auto" };
  });
}

function measureColumn({ measures, previous_range }: Analysis, index: number): Column<AnalysisRow> {
  const { name, unit, is_estimate } = measures[index]!;
  const cell = ({ values, previous }: AnalysisRow) => {
    const [value = null, before = null] = [values[index], previous?.[index]];
    const beforeText = before === null ? "–" : formatValue(before, unit);
    return (
      <>
        {value === null ? "–" : `${is_estimate ? "≈ " : ""}${formatValue(value, unit)}`}
        {previous_range && (
          <small class="quiet">
            was {beforeText} {value !== null && before !== null && before > 0 && <ChangeText change={relativeChange(value / before, beforeText)} />}
          </small>
        )}
      </>
    );
  };
  const sortValue = ({ values }: AnalysisRow) => values[index] ?? -Infinity;
  return { title: measureTitle(name), cell, sortValue, ...(is_estimate && { width: ESTIMATE_WIDTH }) };
}

/** Return sentences about what was counted, and what is estimated or missing. */
function describeBasis({ group_by, total, other, measures, min_people, meta }: Analysis, noun: string, sortIndex: number): string[] {
  return [
    total.n > 0 && `From ${plural(total.n, `stored ${noun}`)}.`,
    group_by.includes(ATTRIBUTE_KEY.value) && `A ${noun} is in the group of each of its attributes, with the size of that attribute.`,
    min_people && `Groups and steps of fewer than ${min_people} people are withheld. Totals leave out these groups.`,
    other && `“${measureTitle(measures[sortIndex]!.name)}” decides which groups are listed.`,
    meta.sampling && "Spans were sampled, so values estimate the traffic before sampling. Sizes, distinct values, minima and maxima are those of stored spans.",
    total.n > 0 && measures.some(({ is_estimate }) => is_estimate) && "≈ marks estimates.",
  ].filter((sentence): sentence is string => Boolean(sentence));
}
