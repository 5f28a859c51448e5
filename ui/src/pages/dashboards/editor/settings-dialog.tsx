import { useState } from "preact/hooks";

import { useQuery } from "../../../api/query";
import { FormDialog } from "../../../components/form-dialog";
import type { Dashboard, Variable } from "../types";
import { Select, TextArea, TextInput, withChange } from "../../../components/inputs";

const REFRESH_OPTIONS = [
  ["5", "Every 5 seconds"],
  ["30", "Every 30 seconds"],
  ["60", "Every minute"],
  ["300", "Every 5 minutes"],
  ["0", "Off"],
] as const;
const SOURCE_OPTIONS = [
  ["label", "Values of a label"],
  ["list", "A fixed list"],
  ["text", "Free text"],
] as const;
const SERVICE_VARIABLE: Variable = {
  ...{ name: "service", title: "", label: "service", selector: "spanhouse_service_spans_total" },
  ...{ pattern: "", values: [], free_text: false, default: "", include_all: true, multi: false },
};

interface Props {
  dashboard: Dashboard;
  save: (keys: Partial<Dashboard>) => Promise<string | undefined>;
  close: () => void;
}

/** A form for the name, refresh interval and variables of a dashboard. */
export function SettingsDialog({ dashboard: { panels, ...initial }, save, close }: Props) {
  const [settings, setSettings] = useState(initial);
  const { variables } = settings;
  const set = (keys: Partial<Dashboard>) => setSettings({ ...settings, ...keys });
  const addVariable = () => {
    const isFirst = !variables.some(({ name }) => name === SERVICE_VARIABLE.name);
    const variable = isFirst ? SERVICE_VARIABLE : { ...SERVICE_VARIABLE, name: "", label: "", selector: "" };
    set({ variables: [...variables, variable] });
  };
  const submit = () =>
    save({ ...settings, variables: variables.map((each) => ({ ...each, values: each.values.filter(Boolean) })) });
  return (
    <FormDialog title="Settings" action="Save" submit={submit} close={close}>
      <TextInput label="Name" isRequired value={settings.name} set={(name) => set({ name })} />
      <Select
        label="Refresh"
        value={String(settings.refresh_seconds)}
        set={(seconds) => set({ refresh_seconds: Number(seconds) })}
        options={REFRESH_OPTIONS}
      />
      <TextArea label="Description" value={settings.description} set={(description) => set({ description })} />
      {variables.map((variable, index) => (
        <VariableFields
          variable={variable}
          set={(keys) => set({ variables: withChange(variables, index, keys) })}
          remove={() => set({ variables: variables.toSpliced(index, 1) })}
        />
      ))}
      <p class="tools whole-row">
        <button type="button" onClick={addVariable}>
          Add variable
        </button>
        <span class="quiet">A variable is a list above the panels. They use its value as $name.</span>
      </p>
    </FormDialog>
  );
}

interface VariableProps {
  variable: Variable;
  set: (keys: Partial<Variable>) => void;
  remove: () => void;
}

function VariableFields({ variable, set, remove }: VariableProps) {
  const labels = useQuery<{ data: string[] }>("/prometheus/api/v1/labels", {}, { refetchOnUpdate: false }).data?.data;
  const isList = variable.values.length > 0;
  return (
    <fieldset class="fields whole-row">
      <legend>Variable ${variable.name}</legend>
      <TextInput
        label="Variable name"
        isRequired
        pattern="[A-Za-z_]\w*"
        value={variable.name}
        set={(name) => set({ name })}
      />
      <Select
        label="Options"
        value={variable.free_text ? "text" : isList ? "list" : "label"}
        set={(source) => set({ label: "", selector: "", values: source === "list" ? [""] : [], free_text: source === "text" })}
        options={SOURCE_OPTIONS}
      />
      {variable.free_text ? null : isList ? (
        <TextArea
          label="Values, one per line"
          value={variable.values.join("\n")}
          set={(text) => set({ values: text.split("\n") })}
        />
      ) : (
        <>
          <TextInput
            label="Label"
            isRequired
            value={variable.label}
            set={(label) => set({ label })}
            suggestions={labels?.map((label) => [label, ""]) ?? []}
          />
          <TextInput
            label="Of series"
            placeholder="All"
            value={variable.selector}
            set={(selector) => set({ selector })}
          />
        </>
      )}
      <TextInput label="Title" placeholder={variable.name} value={variable.title} set={(title) => set({ title })} />
      <TextInput
        label="Default"
        placeholder={variable.free_text ? "Empty" : "The first option"}
        value={variable.default}
        set={(value) => set({ default: value })}
      />
      {!variable.free_text && (
        <>
          <label class="checkbox">
            <input
              type="checkbox"
              checked={variable.include_all}
              onChange={() => set({ include_all: !variable.include_all })}
            />
            Offer All
          </label>
          <label class="checkbox">
            <input type="checkbox" checked={variable.multi} onChange={() => set({ multi: !variable.multi })} />
            Allow several values
          </label>
        </>
      )}
      <button type="button" onClick={remove}>
        Remove variable
      </button>
    </fieldset>
  );
}
