import { displayName } from "../format";
import { parameter, setParameters } from "../state/location";

interface Props {
  label: string;
  /** The query parameter that holds the selection. */
  name: string;
  values: readonly string[];
  /** The text for no selection. */
  empty?: string;
}

/** A selection that the URL keeps. Hidden if there is nothing to select. */
export function ParameterSelect({ label, name, values, empty = "All" }: Props) {
  const selected = parameter(name);
  const options = selected && !values.includes(selected) ? [selected, ...values] : values;
  if (!options.length) return null;
  return (
    <label class="field parameter-select">
      {label}
      <select
        aria-label={label}
        value={selected}
        onChange={(event) => setParameters({ [name]: event.currentTarget.value })}
      >
        <option value="">{empty}</option>
        {options.map((value) => (
          <option key={value} value={value}>
            {displayName(value)}
          </option>
        ))}
      </select>
    </label>
  );
}
