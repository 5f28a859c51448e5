/** The groups of an analysis as lines of a chart, links, and rows of a file. */
import type { ChartProps, Series } from "../components/chart-series";
import { SERIES_COLOURS } from "../components/service-colour";
import { groupColour, pointTimes, stepCoverage } from "../components/time-series";
import { joinConditions, requestsOnly } from "../filter/conditions";
import { withCondition } from "../filter/values";
import { displayName, plural } from "../format";
import type { Rows } from "../pages/dashboards/csv";
import { link } from "../state/location";
import { rangeBounds } from "../state/range";
import { measureFormat, measureTitle, parseMeasure } from "./measures";
import type { Analysis, AnalysisParameters, AnalysisRow } from "./query";

/** More lines cannot be told apart. */
const [MAX_LINES, MAX_COMPARED_LINES] = [20, 5];

export const keyText = (key: string | null): string => (key === null ? "(none)" : displayName(key));

/** Return the name of a group, of the row for the other groups, or of the total. */
export function rowName(answer: Analysis, row: AnalysisRow): string {
  if (row === answer.other) return answer.other_groups ? plural(answer.other_groups, "other group") : "Former groups";
  return row.keys.map(keyText).join(", ") || "All";
}

export function rowLabels({ group_by }: Analysis, { keys }: AnalysisRow): Record<string, string | null> {
  return Object.fromEntries(group_by.map((name, index) => [name, keys[index] ?? null]));
}

/** Return the groups and the row for the others, or the total if nothing is grouped. */
export function listedRows({ group_by, groups, other, total }: Analysis): AnalysisRow[] {
  if (group_by.length === 0) return [total];
  return other ? [...groups, other] : groups;
}

/** Return the chart of the measure at an index. */
export function analysisChart(answer: Analysis, index: number): ChartProps {
  const { name: measure, unit } = answer.measures[index]!;
  const isCompared = answer.previous_range !== null;
  const groups = answer.group_by.length ? answer.groups.slice(0, isCompared ? MAX_COMPARED_LINES : MAX_LINES) : [answer.total];
  const isCut = groups.length < answer.groups.length;
  const series = groups.flatMap((row, position): Series[] => {
    const line = { name: rowName(answer, row), values: row.series?.[index] ?? [] };
    const previous = row.previous_series?.[index];
    if (!previous) return [{ ...line, ...groupColour(rowLabels(answer, row)) }];
    const colour = SERIES_COLOURS[position]!;
    const reference = { name: `${line.name} (previous)`, values: previous, colour, isReference: true };
    return [{ ...line, colour }, ...(previous.some((value) => value !== null) ? [reference] : [])];
  });
  const others = answer.other?.series?.[index];
  if (others && !isCut) series.push({ name: rowName(answer, answer.other!), values: others, isMuted: true });
  const times = pointTimes(answer.times.map((t) => ({ t })));
  // A bar would show a withheld step as zero.
  const isAdditive = !answer.min_people && ["count", "bytes", "sum"].includes(parseMeasure(measure)[0]);
  return {
    title: measureTitle(measure) + (isCut ? `, first ${groups.length} groups` : ""),
    times,
    coverage: stepCoverage(times, answer.step_ns ?? 1, rangeBounds()),
    series,
    format: measureFormat(unit),
    isCount: isAdditive && !isCompared && series.every(({ values }) => values.every((value) => (value ?? 0) >= 0)),
  };
}

/** Return the URL of the traces or records that an analysis selects, or of those in one of its groups. */
export function rowLink(parameters: AnalysisParameters, row?: AnalysisRow): string {
  const { signal = "spans", service, operation, kind, spans, q = "", traces = "" } = parameters;
  const conditions = joinConditions([
    service ? `service = ${JSON.stringify(service)}` : "",
    operation ? `operation = ${JSON.stringify(operation)}` : "",
    kind ? `kind = ${kind}` : "",
    row?.q ?? "",
  ]);
  const filter = withCondition(q, spans === "entry" ? requestsOnly(conditions) : conditions, signal);
  if (signal === "logs") return link("/logs", { q: filter, traces: withCondition(traces, row?.traces ?? "", "spans") });
  return link("/traces", { q: filter });
}

/** Return the table for a CSV file, with headings in the first row. */
export function analysisRows(answer: Analysis): Rows {
  const { group_by, measures, other, previous_range } = answer;
  const headings = measures.map(({ name, unit }) => (unit === "ns" ? `${name} in ns` : name));
  const previousHeadings = previous_range ? headings.map((heading) => `previous ${heading}`) : [];
  const rows = listedRows(answer);
  const keys = (row: AnalysisRow) => (row === other ? group_by.map(() => `(${rowName(answer, row)})`) : row.keys);
  return [[...group_by, ...headings, ...previousHeadings], ...rows.map((row) => [...keys(row), ...row.values, ...(row.previous ?? [])])];
}
