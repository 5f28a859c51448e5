import { useMemo } from "preact/hooks";

import type { QueryResult } from "../api/query";
import { useSaveActions } from "../components/chart-menu";
import { ExportItem } from "../shell/export-item";
import { Icon } from "../components/icon";
import { Name } from "../components/name";
import { type Choice, Picker } from "../components/picker";
import { QueryContent } from "../components/query-content";
import { InlineSelect } from "../components/select";
import { splitNames } from "../filter/conditions";
import { FilterHints } from "../filter/hints";
import { COUNTRY_LIMIT, isCountryLabel } from "../locations/country-map";
import { downloadCsv } from "../pages/dashboards/csv";
import type { PanelDraft } from "../api/types";
import { parameter, parameterValues, setParameters } from "../state/location";
import { ATTRIBUTE_KEY, measureChoices, useNames } from "./choices";
import { analysisRows } from "./groups";
import { measureTitle } from "./measures";
import { MissingAttributes } from "./missing-attributes";
import { type Analysis, type AnalysisParameters, DEFAULT_MIN_PEOPLE, type Signal } from "./query";
import { AnalysisResult, SORT } from "./result";

const [MAX_NAMES, MAX_MEASURES] = [3, 8];
const LIMITS = ["10", "25", "100", `${COUNTRY_LIMIT}`];
const MINIMUMS = ["3", "5", "10", "20", "50", "100"];
const NAME_PARAMETERS = ["group_by", "measure", "person"];

type TabParameters = AnalysisParameters & { signal: Signal; group_by: string; measure: readonly string[]; limit: string };

/** Return whether a map replaces the chart. That is the default for groups of nothing but countries. */
function showsMap(groupBy: string): boolean {
  const names = splitNames(groupBy);
  if (names.length === 0) return false;
  return parameter("map") ? parameter("map") === "true" : names.every(isCountryLabel);
}

/** Return the analysis that the URL describes. */
export function analysisInUrl(signal: Signal): TabParameters {
  const listed = [...new Set(parameterValues("measure"))];
  const measure = listed.length ? listed : ["count"];
  const [title, reversed] = parameter(SORT).split("!");
  const sort = measure.find((name) => measureTitle(name) === title);
  const group_by = parameterValues("group_by").join(",");
  const isMap = showsMap(group_by);
  return {
    signal,
    q: parameter("q"),
    traces: signal === "logs" ? parameter("traces") : "",
    group_by,
    measure,
    sort,
    order: sort && reversed !== undefined ? "asc" : undefined,
    limit: parameter("limit") || (isMap ? `${COUNTRY_LIMIT}` : "10"),
    series: `${!isMap}`,
    person: parameter("person"),
    min_people: parameter("min_people"),
    compare: parameter("compare") === "true" ? "true" : undefined,
  };
}

/** Groups the current search. `query`: the response to the parameters. */
export function AnalyzeTab({ parameters, query }: { parameters: TabParameters; query: QueryResult<Analysis> }) {
  const { signal, measure, limit, compare, person } = parameters;
  const isMap = showsMap(parameters.group_by);
  const minPeople = `${parameters.min_people || DEFAULT_MIN_PEOPLE}`;
  const names = useNames(signal);
  const measures = useMemo(() => names && measureChoices(signal, names), [names]);
  const groupNames = useMemo(() => names && [...names, ATTRIBUTE_KEY], [names]);
  const { buttons, dialog } = useSaveActions(toPanel(parameters));
  // On Traces, the filter field shows all hints of the analysis.
  const hints = signal === "logs" && !query.isLoading ? query.data?.meta.hints?.filter((hint) => NAME_PARAMETERS.includes(hint.parameter)) : [];
  const setMeasures = (next: readonly string[]) => {
    const isAdded = next.length > measure.length;
    setParameters({ measure: next, ...(isAdded && { [SORT]: measureTitle(next.at(-1)!) }) });
  };
  return (
    <>
      <div class="analysis-form">
        <SelectionList
          label="Group by"
          placeholder="Add a field or attribute"
          selected={splitNames(parameters.group_by)}
          choices={groupNames}
          max={MAX_NAMES}
          set={(next) => setParameters({ group_by: next.join(",") })}
        />
        <SelectionList
          label="Measures"
          placeholder={signal === "logs" ? "Add one, such as distinct users" : "Add one, such as p99"}
          selected={measure}
          choices={measures}
          max={MAX_MEASURES}
          set={setMeasures}
          title={measureTitle}
        />
        <SelectionList
          label="Person"
          placeholder="To withhold small groups, add an attribute such as user.id"
          selected={person ? [person] : []}
          choices={names}
          max={1}
          set={([next = ""]) => setParameters({ person: next, min_people: "" })}
        />
        <div class="tools">
          <InlineSelect
            label="Groups"
            value={limit}
            set={(next) => setParameters({ limit: next })}
            options={[...new Set([...LIMITS, limit])].map((count) => [count, `First ${count}`])}
          />
          {person && (
            <InlineSelect
              label="Minimum"
              value={minPeople}
              set={(next) => setParameters({ min_people: next })}
              options={[...new Set([...MINIMUMS, minPeople])].map((count) => [count, `${count} people`])}
            />
          )}
          {parameters.group_by && (
            <button type="button" aria-pressed={isMap} onClick={() => setParameters({ map: `${!isMap}` })}>
              World map
            </button>
          )}
          <button type="button" aria-pressed={Boolean(compare)} onClick={() => setParameters({ compare: compare ? "" : "true" })}>
            Compare with the previous period
          </button>
          {buttons}
        </div>
      </div>
      {dialog}
      {hints?.length ? <FilterHints hints={hints} /> : null}
      <QueryContent query={query}>
        {(answer) => (
          <>
            {!query.isLoading && <ExportItem run={() => downloadCsv("analysis", analysisRows(answer))} />}
            <MissingAttributes {...{ parameters, answer }} />
            <AnalysisResult {...{ parameters, answer }} parts={[answer.step_ns ? "chart" : "map", "table"]} />
          </>
        )}
      </QueryContent>
    </>
  );
}

/** Return the panel for an analysis. Only a table shows several measures. */
function toPanel(parameters: TabParameters): PanelDraft {
  const { signal, q = "", traces = "", group_by, measure, sort = "", order, limit, compare, person = "", min_people } = parameters;
  const display = measure.length > 1 ? "table" : "chart";
  return {
    ...{ type: "analyze", signal, q, traces, group_by, measures: [...measure], sort, limit: Number(limit) },
    ...{ order: order === "asc" ? "asc" : "desc", compare: Boolean(compare), display: showsMap(group_by) ? "map" : display },
    ...{ person, min_people: Number(min_people || DEFAULT_MIN_PEOPLE) },
  };
}

interface ListProps {
  label: string;
  placeholder: string;
  selected: readonly string[];
  choices: readonly Choice[] | undefined;
  max: number;
  set: (values: readonly string[]) => void;
  title?: (value: string) => string;
}

/** Buttons that remove the selected values, and an input that adds another. */
function SelectionList({ label, placeholder, selected, choices, max, set, title = String }: ListProps) {
  return (
    <div class="tools" role="group" aria-label={label}>
      <span class="quiet">{label}</span>
      {selected.map((value) => (
        <button key={value} type="button" aria-label={`Remove ${title(value)}`} onClick={() => set(selected.filter((other) => other !== value))}>
          <Name value={title(value)} /> <Icon name="close" />
        </button>
      ))}
      {selected.length < max && <Picker key="" {...{ label, placeholder, choices, selected }} add={(value) => set([...selected, value])} />}
    </div>
  );
}
