import type { RefObject } from "preact";
import { useRef, useState } from "preact/hooks";

import { Name } from "./name";
import "./option-list.css";

export interface Option {
  text: string;
  /** A short explanation, or "". */
  description: string;
}

interface OptionListState {
  /** The highlighted option, or -1. */
  activeIndex: number;
  setActiveIndex: (index: number) => void;
  listRef: RefObject<HTMLUListElement | null>;
  /** Handle arrow keys. Returns whether the key changed the active option. */
  handleKey: (event: KeyboardEvent) => boolean;
}

/** Keep the state of a list of options below an input. `initialIndex` is highlighted first. */
export function useOptionList(count: number, initialIndex: number): OptionListState {
  const listRef = useRef<HTMLUListElement>(null);
  const [activeIndex, setActiveIndex] = useState(initialIndex);
  const handleKey = ({ key }: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[key];
    if (!step || count === 0) return false;
    const next = activeIndex < 0 && step < 0 ? count - 1 : (activeIndex + step + count) % count;
    setActiveIndex(next);
    listRef.current?.children[next]?.scrollIntoView({ block: "nearest" });
    return true;
  };
  return { activeIndex, setActiveIndex, listRef, handleKey };
}

interface Props {
  /** The id of the list. Options append their index. */
  id: string;
  label: string;
  options: readonly Option[];
  state: OptionListState;
  onSelect: (index: number) => void;
}

/** A list of options below an input, which keeps the focus. */
export function OptionList({ id, label, options, state: { activeIndex, setActiveIndex, listRef }, onSelect }: Props) {
  return (
    <ul ref={listRef} id={id} class="options" role="listbox" aria-label={label}>
      {options.map(({ text, description }, index) => (
        <li
          key={`${index} ${text}`}
          id={`${id}-${index}`}
          role="option"
          aria-selected={index === activeIndex}
          onMouseMove={() => index !== activeIndex && setActiveIndex(index)}
          onMouseDown={(event) => event.preventDefault()}
          onClick={() => onSelect(index)}
        >
          <Name value={text} /> <span class="quiet">{description}</span>
        </li>
      ))}
    </ul>
  );
}
