import { useEffect, useId, useLayoutEffect, useRef, useState } from "preact/hooks";

import type { ApiError, QueryParameters } from "../api/client";
import { OptionList, useOptionList } from "../components/option-list";
import { serviceInFilter } from "./conditions";
import "./input.css";
import type { FilterSchema } from "./schemas";
import { useSuggestions } from "./suggestions";
import { contextAt, insertWord } from "./cursor-context";
import { splitAtPosition } from "./error";

interface Props {
  id: string;
  text: string;
  setText: (text: string) => void;
  placeholder: string;
  schema: FilterSchema;
  /** Additional parameters for loading suggested values. */
  valueParameters?: QueryParameters;
  /** Set if the service could not parse the filter. */
  error: ApiError | undefined;
  errorId: string;
}

/** No cursor position, or no active option. */
const NONE = -1;
const NO_PARAMETERS = {};
/** Keys that close the suggestions. */
const DISMISSING_KEYS = ["Enter", "Escape", "ArrowLeft", "ArrowRight", "Home", "End"];

/** An input for a filter with suggestions. Enter submits the form around it unless a suggestion is selected. */
export function FilterInput({
  id,
  text,
  setText,
  placeholder,
  schema,
  valueParameters = NO_PARAMETERS,
  error,
  errorId,
}: Props) {
  const inputRef = useRef<HTMLInputElement>(null);
  const listId = useId();
  const [caret, setCaret] = useState(NONE);
  const context = caret === NONE ? undefined : contextAt(text, caret);
  const options = useSuggestions(context, schema, { service: serviceInFilter(text), ...valueParameters });
  const optionList = useOptionList(options.length, NONE);
  const isOpen = options.length > 0;

  const showOptionsAt = (position: number) => {
    optionList.setActiveIndex(NONE);
    setCaret(position);
  };
  const showOptionsAtCaret = () => showOptionsAt(inputRef.current?.selectionStart ?? text.length);
  const insertOption = (index: number) => {
    const option = options[index];
    if (!context || !option) return;
    const [newText, newCaret] = insertWord(text, context, option.text);
    setText(newText);
    showOptionsAt(newCaret);
  };
  /** Update the suggestions after a key press. Returns whether the key was meant for them. */
  const handleKey = (event: KeyboardEvent) => {
    const { key, shiftKey } = event;
    if (key === "ArrowDown" && !isOpen) {
      showOptionsAtCaret();
      return true;
    }
    if (optionList.handleKey(event)) return true;
    const hasActiveOption = optionList.activeIndex !== NONE;
    const isAccepted =
      isOpen &&
      (key === "Enter" ? hasActiveOption : key === "Tab" && !shiftKey && (hasActiveOption || context?.prefix !== ""));
    if (isAccepted) insertOption(Math.max(0, optionList.activeIndex));
    else if (DISMISSING_KEYS.includes(key)) showOptionsAt(NONE);
    return isAccepted || (isOpen && key === "Escape");
  };

  useLayoutEffect(() => {
    if (caret !== NONE && inputRef.current?.selectionStart !== caret) inputRef.current?.setSelectionRange(caret, caret);
  }, [text, caret]);
  useEffect(() => {
    if (error?.position === undefined || document.activeElement !== inputRef.current) return;
    const [before] = splitAtPosition(text, error.position);
    inputRef.current?.setSelectionRange(before.length, before.length);
  }, [error]);

  return (
    <div class="filter-input">
      <input
        ref={inputRef}
        id={id}
        data-filter
        type="text"
        role="combobox"
        aria-autocomplete="list"
        aria-expanded={isOpen}
        aria-controls={listId}
        aria-activedescendant={
          isOpen && optionList.activeIndex !== NONE ? `${listId}-${optionList.activeIndex}` : undefined
        }
        aria-invalid={error !== undefined}
        aria-describedby={error ? errorId : undefined}
        autocomplete="off"
        spellcheck={false}
        placeholder={placeholder}
        value={text}
        onInput={({ currentTarget }) => {
          setText(currentTarget.value);
          showOptionsAt(currentTarget.selectionStart ?? NONE);
        }}
        onClick={showOptionsAtCaret}
        onBlur={() => showOptionsAt(NONE)}
        onKeyDown={(event) => handleKey(event) && event.preventDefault()}
      />
      {isOpen && (
        <OptionList id={listId} label="Suggestions" options={options} state={optionList} onSelect={insertOption} />
      )}
    </div>
  );
}
