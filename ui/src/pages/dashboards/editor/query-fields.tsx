/** The fields of the panels that use PromQL. */
import { UNITS } from "../panels/units";
import type { GaugePanel, Query, QueryPanel, Threshold } from "../types";
import { NumberInput, Select, TextInput, withChange } from "../../../components/inputs";
import type { FieldsProps } from "./panel-fields";
import { PromqlInput } from "./promql-input";
import { query as newQuery } from "./templates";

const UNIT_OPTIONS = Object.entries(UNITS);
const REDUCE_OPTIONS = [
  ["last", "Last"],
  ["mean", "Mean"],
  ["min", "Minimum"],
  ["max", "Maximum"],
  ["sum", "Sum"],
] as const;
const LEVEL_OPTIONS = [
  ["ok", "OK"],
  ["warning", "Warning"],
  ["critical", "Critical"],
] as const;

export function QueryFields({ panel, set, variables }: FieldsProps<QueryPanel>) {
  const { type, queries, unit } = panel;
  return (
    <>
      {queries.map((query: QueryPanel["queries"][number] & Query, index) => {
        const setQuery = (keys: Partial<typeof query>) => set({ queries: withChange(queries, index, keys) });
        return (
          <div class="fields whole-row">
            <PromqlInput
              label={queries.length > 1 ? `Query ${index + 1}` : "Query"}
              value={query.expr}
              set={(expr) => setQuery({ expr })}
              variables={variables}
            />
            <TextInput
              label={type === "table" ? "Column heading" : "Legend"}
              placeholder={type === "table" ? "Value" : "{{label}}"}
              value={query.legend}
              set={(legend) => setQuery({ legend })}
            />
            {type === "table" && (
              <TextInput
                label="Column unit"
                value={query.unit ?? ""}
                set={(unit) => setQuery({ unit })}
                suggestions={UNIT_OPTIONS}
              />
            )}
            <TextInput label="Shortest step" placeholder="Automatic" value={query.min_step} set={(min_step) => setQuery({ min_step })} />
            <label class="checkbox">
              <input type="checkbox" checked={query.instant} onChange={() => setQuery({ instant: !query.instant })} />
              Only at the end of the range
            </label>
            {queries.length > 1 && (
              <button type="button" onClick={() => set({ queries: queries.toSpliced(index, 1) })}>
                Remove query {index + 1}
              </button>
            )}
          </div>
        );
      })}
      <TextInput
        label="Unit"
        placeholder="None"
        value={unit}
        set={(unit) => set({ unit })}
        suggestions={UNIT_OPTIONS}
      />
      <TextInput label="Shortest interval" placeholder="Automatic" value={panel.min_interval} set={(min_interval) => set({ min_interval })} />
      <TextInput label="Own range" placeholder="That of the page" value={panel.time_range} set={(time_range) => set({ time_range })} />
      <TextInput label="Time shift" placeholder="None" value={panel.time_shift} set={(time_shift) => set({ time_shift })} />
      <button type="button" onClick={() => set({ queries: [...queries, { ...newQuery(""), instant: queries.every(({ instant }) => instant) }] })}>
        Add query
      </button>
    </>
  );
}

export function ReduceSelect({ panel, set }: Omit<FieldsProps<Pick<GaugePanel, "reduce">>, "variables">) {
  return <Select label="Value of the time range" value={panel.reduce} set={(reduce) => set({ reduce })} options={REDUCE_OPTIONS} />;
}

export function GaugeFields({ panel, set }: FieldsProps<GaugePanel>) {
  const { thresholds } = panel;
  return (
    <>
      {panel.display === "gauge" && (
        <>
          <NumberInput label="Minimum" value={panel.min} set={(min) => set({ min: min ?? 0 })} />
          <NumberInput label="Maximum" placeholder="Automatic" value={panel.max} set={(max) => set({ max })} />
        </>
      )}
      {thresholds.map(({ value, level }, index) => {
        const setThreshold = (keys: Partial<Threshold>) => set({ thresholds: withChange(thresholds, index, keys) });
        return (
          <div class="fields whole-row threshold" role="group" aria-label={`Threshold ${index + 1}`}>
            <Select label="Level" value={level} set={(level) => setThreshold({ level })} options={LEVEL_OPTIONS} />
            <NumberInput
              label="From value"
              placeholder="Lowest"
              value={value}
              set={(value) => setThreshold({ value })}
            />
            <button type="button" onClick={() => set({ thresholds: thresholds.toSpliced(index, 1) })}>
              Remove
            </button>
          </div>
        );
      })}
      <ReduceSelect {...{ panel, set }} />
      <button type="button" onClick={() => set({ thresholds: [...thresholds, { value: null, level: "warning" }] })}>
        Add threshold
      </button>
    </>
  );
}
