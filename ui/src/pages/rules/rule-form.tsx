import { useState } from "preact/hooks";

import { SEVERITIES, type Severity } from "../../api/alert-summary";
import type { Series } from "../../components/chart-series";
import { FormDialog } from "../../components/form-dialog";
import { Select, TextInput } from "../../components/inputs";
import { PromqlInput } from "../dashboards/editor/promql-input";
import { UNITS } from "../dashboards/panels/units";
import { type Draft, MEASURES, NEW_RULE, suggestName, suggestThreshold, toBody, unitOf } from "./draft";
import {
  AmountInput,
  Choice,
  Clause,
  EnvironmentChoice,
  OperationInput,
  describeDuration,
  nameOptions,
  useReceiverField,
  useServiceNames,
} from "./fields";
import { CopyYamlButton, Preview, useRulePreview } from "./preview";
import { change, rulePath } from "./requests";
import { OPERATORS } from "./words";

const MEASURE_OPTIONS = [
  ...[50, 90, 95, 99].map((rank) => [`p${rank}`, `p${rank} latency`] as const),
  ...Object.entries(MEASURES),
  ["promql", "a PromQL query"] as const,
];
const durationOptions = (...lengths: string[]) => lengths.map((length) => [length, describeDuration(length)] as const);
const DELAYS = [["0s", "any time"] as const, ...durationOptions("1m", "2m", "5m", "10m", "15m", "30m", "1h")];
const WINDOWS = durationOptions("1m", "5m", "15m", "30m", "1h");
/** Instead of an operator, for a query that has its own condition. */
const HAS_RESULT = "result";

interface Props {
  initial: Draft;
  /** Whether `initial` is a stored rule, which the form changes. */
  isStored?: boolean;
  /** The rules for all lines of the chart from which the form was opened. */
  alternatives?: readonly Draft[];
  /** A caution, such as how the rule differs from that chart. */
  note?: string;
  close: () => void;
}

/** A drawer that creates or changes a rule, which reads as a sentence. */
export function RuleForm({ initial, isStored = false, alternatives = [], note, close }: Props) {
  // A name that was suggested follows later changes of the subject.
  const [draft, setDraft] = useState(initial.name === suggestName(initial) ? { ...initial, name: "" } : initial);
  const [values, setValues] = useState<readonly Series[]>([]);
  const set = (keys: Partial<Draft>) => {
    if (keys.measure && keys.measure !== draft.measure) setValues([]); // they have another unit
    setDraft((last) => ({ ...last, ...keys }));
  };
  const isPromql = draft.measure === "promql";
  const threshold = draft.threshold === undefined ? suggestThreshold(draft, values) : draft.threshold;
  const name = draft.name.trim() || suggestName(draft);
  const rule = toBody({ ...draft, name: name || "New rule", threshold });
  const hasQuery = !isPromql || draft.query.trim() !== "";
  const preview = useRulePreview(hasQuery ? { rule } : undefined);
  const receiver = useReceiverField({ value: draft.receivers, set: (receivers) => set({ receivers }) });
  const save = () =>
    isStored
      ? change(["PUT", rulePath(initial.name), rule], `Saved the rule ${name}.`)
      : change(["PUT", `${rulePath(name)}?replace=false`, rule], `Created the rule ${name}.`, [
          "DELETE",
          rulePath(name),
        ]);
  const editAsPromql = () =>
    set({ measure: "promql", query: preview.result!.query, unit: unitOf(draft), name, threshold });
  const secondary = (
    <>
      {!isPromql && (
        <button type="button" disabled={!preview.result || preview.isLoading} onClick={editAsPromql}>
          Edit as PromQL
        </button>
      )}
      <CopyYamlButton preview={preview} />
    </>
  );
  const chooseLine = (index: string) => {
    const { name, query, unit } = alternatives[Number(index)]!;
    set({ name, query, unit, threshold: undefined });
  };
  const line = alternatives.findIndex(({ query }) => query === draft.query);
  return (
    <>
      <FormDialog
        isDrawer
        class="rule-form"
        title={isStored ? "Edit rule" : "New rule"}
        action={isStored ? "Save" : "Create"}
        submit={save}
        {...{ close, secondary }}
      >
        {note && <p class="notice caution whole-row">{note}</p>}
        <Clause word="When">
          {alternatives.length > 1 && isPromql && line >= 0 ? (
            <Choice
              label="Line of the chart"
              value={String(line)}
              set={chooseLine}
              options={alternatives.map(({ name }, index) => [String(index), name])}
            />
          ) : (
            <Subject {...{ draft, set }} />
          )}
        </Clause>
        {isPromql && <PromqlInput label="Query" value={draft.query} set={(query) => set({ query })} variables={[]} />}
        <Condition {...{ draft, set, threshold }} />
        <Clause word="notify">{receiver.controls}</Clause>
        <Clause word="as">
          <Choice
            label="Severity"
            value={draft.severity}
            set={(severity) => set({ severity: severity as Severity })}
            options={SEVERITIES.map((severity) => [severity, severity])}
          />
        </Clause>
        {hasQuery && (
          <Preview
            preview={preview}
            operator={draft.operator}
            unit={unitOf(draft)}
            threshold={
              threshold === null ? undefined : { value: threshold, onChange: (threshold) => set({ threshold }) }
            }
            onValues={setValues}
          />
        )}
        {!isPromql && !draft.operation && (
          <p class="quiet whole-row">Requests count, which include messages and jobs. For other spans, choose an operation.</p>
        )}
        <div class="whole-row">
          <TextInput
            label="Name"
            value={draft.name}
            set={(name) => set({ name })}
            placeholder={name}
            isRequired={isPromql}
          />
        </div>
        {isPromql ? (
          <Select
            label="Unit"
            value={draft.unit}
            set={(unit) => set({ unit })}
            options={[["", "none"], ...Object.entries(UNITS)]}
          />
        ) : (
          <>
            <OperationInput service={draft.service} value={draft.operation} set={(operation) => set({ operation })} />
            <Select
              label="Each value covers"
              value={draft.window}
              set={(window) => set({ window })}
              options={WINDOWS}
            />
          </>
        )}
      </FormDialog>
      {receiver.form}
    </>
  );
}

interface PartProps {
  draft: Draft;
  set: (keys: Partial<Draft>) => void;
}

function Subject({ draft, set }: PartProps) {
  const services = useServiceNames();
  const chooseMeasure = (option: string) => {
    const percentile = Number(option.slice(1));
    const measure = percentile ? "latency" : (option as Draft["measure"]);
    set({
      measure,
      percentile: percentile || NEW_RULE.percentile,
      ...(measure !== draft.measure && { threshold: undefined }),
    });
  };
  const measure = draft.measure === "latency" ? `p${draft.percentile}` : draft.measure;
  return (
    <>
      <Choice
        label="Measure"
        value={measure}
        set={chooseMeasure}
        options={MEASURE_OPTIONS}
        describe={(rank) => `${rank} latency`}
      />
      {draft.measure !== "promql" && (
        <span class="phrase">
          of
          <Choice
            label="Service"
            value={draft.service}
            set={(service) => set({ service, operation: "" })}
            options={[["", "each service"], ...nameOptions(services)]}
          />
        </span>
      )}
      <EnvironmentChoice value={draft.environment} set={(environment) => set({ environment })} />
    </>
  );
}

function Condition({ draft, set, threshold }: PartProps & { threshold: number | null }) {
  const operators = Object.entries(
    draft.measure === "promql" ? { ...OPERATORS, [HAS_RESULT]: "not empty" } : OPERATORS,
  );
  const chooseOperator = (operator: string) =>
    set(operator === HAS_RESULT ? { threshold: null } : { operator, threshold: draft.threshold ?? undefined });
  return (
    <Clause word="is">
      <Choice
        label="Comparison"
        value={threshold === null ? HAS_RESULT : draft.operator}
        set={chooseOperator}
        options={operators}
      />
      {threshold !== null && (
        <AmountInput label="Threshold" unit={unitOf(draft)} value={threshold} set={(threshold) => set({ threshold })} />
      )}
      <span class="phrase">
        for
        <Choice
          label="Duration"
          value={draft.for}
          set={(delay) => set({ for: delay })}
          options={DELAYS}
          describe={describeDuration}
        />
      </span>
    </Clause>
  );
}
