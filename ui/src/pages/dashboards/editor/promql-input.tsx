import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";

import { useQuery } from "../../../api/query";
import { type Option, OptionList, useOptionList } from "../../../components/option-list";
import "../../../filter/input.css";
import { labelValuesPath } from "../panels/promql";

const MAX_OPTIONS = 50;
const TIME_VARIABLES = ["__rate_interval", "__interval", "__range"];
/** Inside a string, a selector or a list of labels, a word is not the name of a metric. */
const NOT_A_METRIC = /(\{[^}]*|\[[^\]]*|\b(by|without|on|ignoring)\s*\([^)]*)$/;

interface Props {
  label: string;
  value: string;
  set: (value: string) => void;
  variables: readonly string[];
}

/** An input for PromQL that completes the names of metrics and variables. */
export function PromqlInput({ label, value, set, variables }: Props) {
  const id = useId();
  const inputRef = useRef<HTMLTextAreaElement>(null);
  const nextCaret = useRef<number | null>(null);
  const [caret, setCaret] = useState<number>();
  const metrics = useQuery<{ data: string[] }>(labelValuesPath("__name__"), {}, { refetchOnUpdate: false }).data?.data;
  const before = value.slice(0, caret);
  const word = /\$?[\w:]*$/.exec(before)![0];
  const options = caret === undefined ? [] : findOptions(before, word, metrics ?? [], variables);
  const optionList = useOptionList(options.length, -1);
  const activeOption = options[optionList.activeIndex];

  const insert = ({ text }: Option) => {
    const start = before.slice(0, before.length - word.length) + text;
    nextCaret.current = start.length;
    set(start + value.slice(before.length).replace(/^[\w:]+/, ""));
    setCaret(undefined);
  };
  useLayoutEffect(() => {
    if (nextCaret.current !== null) inputRef.current?.setSelectionRange(nextCaret.current, nextCaret.current);
    nextCaret.current = null;
  });
  const handleKey = (event: KeyboardEvent) => {
    const [first] = options;
    if (!first) return;
    const accepted = event.key === "Tab" && !event.shiftKey && word ? (activeOption ?? first) : undefined;
    if (accepted || (event.key === "Enter" && activeOption)) insert(accepted ?? activeOption!);
    else if (event.key === "Escape") setCaret(undefined);
    else if (!optionList.handleKey(event)) return setCaret(undefined);
    event.preventDefault();
  };
  return (
    <div class="filter-input whole-row">
      <label for={id}>{label}</label>
      <textarea
        ref={inputRef}
        id={id}
        class="promql"
        rows={Math.min(8, Math.max(3, Math.ceil(value.length / 40)))}
        required
        spellcheck={false}
        placeholder="Type a part of the name of a metric"
        aria-autocomplete="list"
        aria-controls={options.length ? `${id}-options` : undefined}
        aria-activedescendant={activeOption && `${id}-options-${optionList.activeIndex}`}
        value={value}
        onInput={({ currentTarget }) => {
          set(currentTarget.value);
          setCaret(currentTarget.selectionStart);
          optionList.setActiveIndex(-1);
        }}
        onClick={() => setCaret(value ? undefined : 0)}
        onBlur={() => setCaret(undefined)}
        onKeyDown={handleKey}
      />
      {options.length > 0 && (
        <OptionList
          id={`${id}-options`}
          label="Suggestions"
          options={options}
          state={optionList}
          onSelect={(index) => insert(options[index]!)}
        />
      )}
    </div>
  );
}

function findOptions(before: string, word: string, metrics: readonly string[], variables: readonly string[]): Option[] {
  const isVariable = word.startsWith("$");
  if (!isVariable && before && (!/^[a-z_]/i.test(word) || NOT_A_METRIC.test(before))) return [];
  const names = isVariable ? [...variables, ...TIME_VARIABLES].map((name) => `$${name}`) : metrics;
  return names
    .filter((name) => name.toLowerCase().includes(word.toLowerCase()))
    .sort((a, b) => Number(b.startsWith(word)) - Number(a.startsWith(word)))
    .slice(0, MAX_OPTIONS)
    .map((text) => ({ text, description: "" }));
}
