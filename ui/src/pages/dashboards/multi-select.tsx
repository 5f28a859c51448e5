import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { useDismissible } from "../../components/dismiss";
import { displayName, plural } from "../../format";
import "./multi-select.css";
import { ALL } from "./variables";

const MAX_SHOWN = 200;

interface Props {
  label: string;
  options: readonly string[];
  selected: readonly string[];
  select: (values: readonly string[]) => void;
}

export const optionText = (option: string): string => (option === ALL ? "All" : option ? displayName(option) : "No values");

/** A button that opens a list of checkboxes. All excludes the other options. */
export function MultiSelect({ label, ...list }: Props) {
  const { ref, isOpen, toggle } = useDismissible();
  const text = list.selected.map(optionText).join(", ");
  return (
    <div ref={ref} class="multi-select">
      {label}
      <button type="button" aria-label={`${label}: ${text}`} title={text} aria-expanded={isOpen} onClick={toggle}>
        {text}
      </button>
      {isOpen && <Checkboxes label={label} {...list} />}
    </div>
  );
}

function Checkboxes({ label, options, selected, select }: Props) {
  const ref = useRef<HTMLDivElement>(null);
  const [search, setSearch] = useState("");
  // The values that were selected at the start come first, so that users find them in a long list.
  const [first] = useState(selected);
  useLayoutEffect(() => {
    const list = ref.current!;
    const overflow = list.getBoundingClientRect().right - document.documentElement.clientWidth;
    list.style.left = `${Math.min(0, -overflow)}px`;
    list.querySelector("input")!.focus();
  }, []);
  const matches = [...new Set([...options.filter((option) => option === ALL), ...first, ...options])].filter(
    (option) => option && optionText(option).toLowerCase().includes(search.trim().toLowerCase()),
  );
  const toggle = (option: string) => {
    const others = selected.filter((value) => value && value !== ALL && value !== option);
    select(selected.includes(option) ? others : option === ALL ? [ALL] : [...others, option]);
  };
  return (
    <div ref={ref} role="group" aria-label={label}>
      <input
        type="search"
        aria-label="Filter values"
        placeholder="Filter values"
        value={search}
        onInput={(event) => setSearch(event.currentTarget.value)}
      />
      {matches.slice(0, MAX_SHOWN).map((option) => (
        <label key={option}>
          <input
            type="checkbox"
            checked={selected.includes(option)}
            onChange={({ currentTarget }) => {
              currentTarget.checked = !currentTarget.checked; // the default stays selected if nothing else is
              toggle(option);
            }}
          />
          {optionText(option)}
        </label>
      ))}
      {matches.length === 0 && <p class="quiet">No values.</p>}
      {matches.length > MAX_SHOWN && <p class="quiet">Type to find {plural(matches.length - MAX_SHOWN, "more value")}.</p>}
    </div>
  );
}
