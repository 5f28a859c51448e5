import { useEffect, useState } from "preact/hooks";

import { type Fetch, useLoad } from "../../api/query";
import { SelectControl } from "../../components/select";
import { parameterValues, setParameters } from "../../state/location";
import { range, rangeBounds } from "../../state/range";
import { MultiSelect, optionText } from "./multi-select";
import { labelValuesPath } from "./panels/promql";
import type { Variable } from "./types";
import { ALL, type Values, expandQuery, extractValues, usedVariables } from "./variables";

const MAX_OPTIONS = 5000;

interface Choice {
  variable: Variable;
  options: readonly string[];
  /** The values in the URL for which this choice was loaded. */
  requested: readonly string[];
  selected: readonly string[];
  /** Why the options could not be loaded. */
  error?: string;
}

const parameterName = ({ name }: Variable) => `var-${name}`;

/** Stands for an empty text in the URL, which has no empty parameters. */
const EMPTY = "$__empty";

function requestedValues(variable: Variable): readonly string[] {
  const values = [...new Set(parameterValues(parameterName(variable)))];
  if (variable.free_text) return values.slice(0, 1).map((text) => (text === EMPTY ? "" : text));
  return values.includes(ALL) ? [ALL] : variable.multi ? values : values.slice(0, 1);
}

/** Return the options and the selected values of each variable, or undefined until they are known. */
export function useChoices(variables: readonly Variable[]): readonly Choice[] | undefined {
  const requested = variables.map(requestedValues);
  const key = JSON.stringify([variables, requested, range.value]);
  return useLoad(key, (fetch) => loadChoices(variables, requested, fetch), { refetchOnUpdate: false }).data;
}

export function selectedValues(choices: readonly Choice[]): Values {
  return new Map(choices.map(({ variable, selected }) => [variable.name, selected]));
}

/** Load one variable after the other, because a selector can contain the earlier ones. */
async function loadChoices(variables: readonly Variable[], requested: readonly (readonly string[])[], fetch: Fetch) {
  const choices: Choice[] = [];
  const [start, end] = rangeBounds();
  for (const [index, variable] of variables.entries()) {
    const choice: Choice = { variable, options: variable.values, requested: requested[index]!, selected: [] };
    const earlier = selectedValues(choices);
    if (variable.label) {
      const selector = expandQuery(variable.selector, earlier);
      const parameters = { start, end, "match[]": selector, limit: MAX_OPTIONS };
      await fetch<{ data: string[] }>(labelValuesPath(variable.label), parameters)
        .then(({ data }) => (choice.options = extractValues(data, variable.pattern)))
        .catch((error: Error) => (choice.error = error.message));
    }
    choice.selected = resolveSelection(choice, usedVariables(variable.selector, earlier).length > 0);
    choices.push(choice);
  }
  return choices;
}

/** Return the requested values, or the default. A variable that depends on others drops values that it no longer offers. */
function resolveSelection({ variable, options, requested }: Choice, isDependent: boolean): readonly string[] {
  if (variable.free_text) return [requested[0] ?? variable.default];
  const isComplete = options.length > 0 && options.length < MAX_OPTIONS;
  const isValid = (value: string) => value !== "" && (!isDependent || !isComplete || value === ALL || options.includes(value));
  const candidates = [requested, [variable.default]].map((values) => values.filter(isValid));
  return candidates.find((values) => values.length > 0) ?? [variable.include_all ? ALL : (options[0] ?? "")];
}

/** A list or an input for each variable. The URL keeps the selection. */
export function VariableBar({ choices }: { choices: readonly Choice[] }) {
  return choices.map((choice) => <VariableField key={choice.variable.name} {...choice} />);
}

function VariableField({ variable, error, ...choice }: Choice) {
  const requested = requestedValues(variable);
  const isLoading = JSON.stringify(requested) !== JSON.stringify(choice.requested);
  const selected = isLoading && requested.length > 0 ? requested : choice.selected;
  const options = [...new Set([...(variable.include_all ? [ALL] : []), ...choice.options, ...selected])];
  const label = variable.title || variable.name;
  const select = (values: readonly string[]) => setParameters({ [parameterName(variable)]: values });
  return (
    <div class="variable">
      {variable.free_text ? (
        <TextField label={label} value={selected[0] ?? ""} set={(text) => select([text || EMPTY])} />
      ) : variable.multi ? (
        <MultiSelect {...{ label, options, selected, select }} />
      ) : (
        <div>
          {label}
          <SelectControl
            label={label}
            value={selected[0] ?? ""}
            set={(value) => select([value])}
            options={options.map((option) => [option, optionText(option)])}
          />
        </div>
      )}
      {error && <span class="bad">{error}</span>}
    </div>
  );
}

/** Applies its text with Enter, or when it loses the focus. */
function TextField({ label, value, set }: { label: string; value: string; set: (text: string) => void }) {
  const [draft, setDraft] = useState(value);
  useEffect(() => setDraft(value), [value]);
  return (
    <label>
      {label}
      <input
        type="text"
        value={draft}
        spellcheck={false}
        onInput={(event) => setDraft(event.currentTarget.value)}
        onChange={(event) => set(event.currentTarget.value)}
      />
    </label>
  );
}
