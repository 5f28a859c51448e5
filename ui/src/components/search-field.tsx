import { displayName } from "../format";
import { parameter, setParameters } from "../state/location";

/** The search text in the URL. */
export const searchText = () => parameter("search");

/** Whether a name contains all words of the search. */
export function matchesSearch(name: string): boolean {
  const text = displayName(name).toLowerCase();
  const words = searchText().toLowerCase().split(/\s+/);
  return words.every((word) => text.includes(word));
}

interface Props {
  label: string;
  /** Whether the shortcut `/` focuses this field. */
  isMainFilter: boolean;
}

/** An input that filters a table by name. */
export function SearchField({ label, isMainFilter }: Props) {
  return (
    <label class="field">
      {label}{" "}
      <input
        type="search"
        data-filter={isMainFilter || undefined}
        placeholder="part of the name"
        value={searchText()}
        onInput={(event) => setParameters({ search: event.currentTarget.value }, { replace: true })}
      />
    </label>
  );
}
