import { useId, useLayoutEffect, useState } from "preact/hooks";

import { type Option, OptionList, useOptionList } from "./option-list";
import "./picker.css";

/** An option that stands for another value than its text. */
export type Choice = Option & { value?: string };

const MAX_MATCHES = 50;

interface Props {
  label: string;
  placeholder: string;
  /** Undefined while they load. */
  choices: readonly Choice[] | undefined;
  /** The values that are not offered again. */
  selected: readonly string[];
  add: (value: string) => void;
  onFocus?: () => void;
}

/** An input that adds a choice which contains all typed words, or else the text itself. It stays ready for another. */
export function Picker({ label, placeholder, choices, selected, add, onFocus }: Props) {
  const id = useId();
  const [text, setText] = useState("");
  const [isOpen, setOpen] = useState(false);
  const [isEntered, setEntered] = useState(false);
  const options = isOpen && choices ? matchingChoices(text.trim(), choices, selected) : [];
  const list = useOptionList(options.length, 0);
  const edit = (next: string, opens: boolean) => {
    setText(next);
    setOpen(opens);
    setEntered(false);
    list.setActiveIndex(0);
  };
  const accept = (choice: Choice | undefined) => {
    if (!choice) return;
    add(choice.value ?? choice.text);
    edit("", false);
  };
  const select = (index: number) => accept(options[index]);
  // Enter takes effect when the choices have loaded.
  useLayoutEffect(() => {
    if (isEntered && choices) accept(matchingChoices(text.trim(), choices, selected)[0]);
  }, [isEntered, !choices]);
  const handleKey = (event: KeyboardEvent) => {
    if (event.key === "Enter" && !choices) setEntered(text.trim() !== "");
    else if (event.key === "Enter") select(list.activeIndex);
    else if (event.key === "Escape" && isOpen) edit(text, false);
    else if (event.key === "ArrowDown" && !isOpen) setOpen(true);
    else if (!list.handleKey(event)) return;
    event.preventDefault();
  };
  return (
    <div class="picker">
      <input
        type="text"
        role="combobox"
        aria-label={label}
        aria-autocomplete="list"
        aria-expanded={options.length > 0}
        aria-controls={id}
        aria-activedescendant={options[list.activeIndex] && `${id}-${list.activeIndex}`}
        autocomplete="off"
        spellcheck={false}
        {...{ placeholder, onFocus }}
        value={text}
        onInput={(event) => edit(event.currentTarget.value, true)}
        onClick={() => setOpen(true)}
        onBlur={() => setOpen(false)}
        onKeyDown={handleKey}
      />
      {options.length > 0 && <OptionList {...{ id, label, options }} state={list} onSelect={select} />}
    </div>
  );
}

/** Return the choices for a text, an equal one first. The text is offered too, because choices come from a sample. */
function matchingChoices(text: string, choices: readonly Choice[], selected: readonly string[]): Choice[] {
  const words = text.toLowerCase().split(/\s+/);
  const equal = choices.find((choice) => choice.text === text || choice.value === text);
  const similar = choices.filter((choice) => {
    const searched = `${choice.text} ${choice.value ?? ""}`.toLowerCase();
    return choice !== equal && words.every((word) => searched.includes(word));
  });
  const typed: Choice[] = text && !equal ? [{ text, description: "as typed" }] : [];
  const matches = [...(equal ? [equal] : []), ...similar.slice(0, MAX_MATCHES), ...typed];
  return matches.filter((choice) => !selected.includes(choice.value ?? choice.text));
}
