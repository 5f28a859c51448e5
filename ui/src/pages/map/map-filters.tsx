import { useLayoutEffect, useRef, useState } from "preact/hooks";

import type { ApiError } from "../../api/client";
import { useFilterDraft } from "../../filter/draft";
import { FilterInput } from "../../filter/input";
import { SPAN_SCHEMA } from "../../filter/schemas";
import { parameter, setParameters } from "../../state/location";
import { HOPS } from "./map-request";

const GROUP_ATTRIBUTES = [
  "service.namespace",
  "service.version",
  "service.instance.id",
  "deployment.environment.name",
  "cloud.region",
  "k8s.cluster.name",
  "host.name",
];

/** Parameters whose errors are shown next to their fields. */
export const FILTER_PARAMETERS = ["service", "depth", "min_calls", "group_by", "q"];

interface Props {
  /** Suggestions for the service field. */
  serviceNames: readonly string[];
  error: ApiError | undefined;
  showsOnlyFilter: boolean;
}

/** The filters of the map, which the URL keeps. */
export function MapFilters({ serviceNames, error, showsOnlyFilter }: Props) {
  const fieldError = FILTER_PARAMETERS.includes(error?.parameter ?? "") ? error : undefined;
  return (
    <div role="group" aria-label="Displayed calls">
      <div class="conditions">
        {!showsOnlyFilter && (
          <>
            <ParameterField
              name="service"
              title="Service"
              placeholder="any service"
              error={fieldError}
              suggestions={serviceNames}
            />
            {parameter("service") && <HopSelect />}
            <ParameterField name="min_calls" title="Minimum calls" placeholder="0" error={fieldError} type="number" />
            <ParameterField
              name="group_by"
              title="Group by"
              placeholder="service"
              error={fieldError}
              suggestions={GROUP_ATTRIBUTES}
            />
          </>
        )}
        <TraceFilter error={fieldError?.parameter === "q" ? fieldError : undefined} />
      </div>
      {fieldError && (
        <p class="notice problem" id="wrong-condition" role="alert">
          {fieldError.detail}
        </p>
      )}
    </div>
  );
}

function HopSelect() {
  return (
    <label class="field">
      Distance{" "}
      <select
        value={parameter("depth") || "1"}
        onChange={(event) => setParameters({ depth: event.currentTarget.value })}
      >
        {HOPS.map((hops) => (
          <option key={hops} value={hops}>
            {hops === "1" ? "1 call" : `${hops} calls`}
          </option>
        ))}
      </select>
    </label>
  );
}

/** The filter for traces. Like the other fields, it applies on Enter and when it loses the focus. */
function TraceFilter({ error }: { error: ApiError | undefined }) {
  const { text, setText, apply, onSubmit } = useFilterDraft();
  return (
    <form class="field q" onSubmit={onSubmit} onFocusOut={apply}>
      <label for="traces-with">Filter</label>
      <FilterInput
        id="traces-with"
        text={text}
        setText={setText}
        placeholder='service = "cart" and status = error'
        schema={SPAN_SCHEMA}
        error={error}
        errorId="wrong-condition"
      />
    </form>
  );
}

interface ParameterFieldProps {
  name: string;
  title: string;
  placeholder: string;
  error: ApiError | undefined;
  type?: "text" | "number";
  suggestions?: readonly string[];
}

/** An input for a parameter of the URL, which changes on Enter and when the input loses the focus. */
function ParameterField({ name, title, placeholder, error, type = "text", suggestions }: ParameterFieldProps) {
  const isInvalid = error?.parameter === name;
  const input = useRef<HTMLInputElement>(null);
  const value = parameter(name);
  // A thousand suggestions would delay the map.
  const [wasFocused, setFocused] = useState(false);
  // Update the text only when the URL changes, so that new data does not overwrite it while the user types.
  useLayoutEffect(() => {
    if (input.current) input.current.value = value;
  }, [value]);
  return (
    <div class={`field field-${name}`}>
      <label>
        {title}{" "}
        <input
          ref={input}
          type={type}
          min={0}
          placeholder={placeholder}
          list={suggestions && `${name}-choices`}
          onFocus={() => setFocused(true)}
          aria-invalid={isInvalid}
          aria-describedby={isInvalid ? "wrong-condition" : undefined}
          onChange={(event) =>
            setParameters({ [name]: event.currentTarget.value.trim(), ...dependentParameters(name) })
          }
        />
      </label>
      {suggestions && (
        <datalist id={`${name}-choices`}>
          {wasFocused && suggestions.map((suggestion) => <option key={suggestion} value={suggestion} />)}
        </datalist>
      )}
    </div>
  );
}

/** Return the parameters to reset when another one changes. */
function dependentParameters(name: string): Record<string, string> {
  if (name === "group_by") return { service: "", depth: "", chosen: "" };
  return name === "service" ? { depth: "", all: "" } : {};
}
