import { useState } from "preact/hooks";

import { Name } from "../../components/name";
import { OptionList, useOptionList } from "../../components/option-list";
import { contextAt } from "../../filter/cursor-context";
import { SPAN_SCHEMA } from "../../filter/schemas";
import { useSuggestions } from "../../filter/suggestions";
import { Dialog } from "../../components/dialog";
import { setParameters } from "../../state/location";
import { DEFAULT_COLUMNS, addedColumns, hiddenColumns, toggled } from "./columns";

/** A button that opens a dialog in which users choose the columns of the trace list. */
export function ColumnPicker() {
  const [isOpen, setOpen] = useState(false);
  const [added, hidden] = [addedColumns(), hiddenColumns()];
  return (
    <>
      <button type="button" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        Columns
      </button>
      {isOpen && (
        <Dialog title="Columns" class="column-picker" close={() => setOpen(false)}>
          <div>
            <h2>Columns</h2>
            <p class="tools">
              {DEFAULT_COLUMNS.map((name) => (
                <ColumnCheckbox
                  key={name}
                  name={name}
                  isShown={!hidden.includes(name)}
                  change={{ hide: toggled(hidden, name) }}
                />
              ))}
              {added.map((name) => (
                <ColumnCheckbox key={name} name={name} isShown change={{ columns: toggled(added, name) }} />
              ))}
            </p>
            <AttributeInput added={added} />
            <button type="button" class="main" onClick={() => setOpen(false)}>
              Done
            </button>
          </div>
        </Dialog>
      )}
    </>
  );
}

/** `change`: the parameters of the URL after a click. */
function ColumnCheckbox({ name, isShown, change }: { name: string; isShown: boolean; change: Record<string, string> }) {
  return (
    <label>
      <input type="checkbox" checked={isShown} onChange={() => setParameters(change, { replace: true })} />{" "}
      <Name value={name} />
    </label>
  );
}

/** Adds a suggested attribute, or the typed one: suggestions come only from the latest spans. */
function AttributeInput({ added }: { added: readonly string[] }) {
  const [text, setText] = useState("");
  const context = { ...contextAt("", 0), prefix: text.trim() };
  const options = useSuggestions(context, SPAN_SCHEMA, {}).filter((option) => !added.includes(option.text));
  const optionList = useOptionList(options.length, 0);
  const edit = (next: string) => {
    setText(next);
    optionList.setActiveIndex(0);
  };
  const add = (index: number) => {
    const name = options[index]?.text ?? text.trim();
    if (name && !added.includes(name)) setParameters({ columns: toggled(added, name) }, { replace: true });
    edit("");
  };
  const handleKey = (event: KeyboardEvent) => {
    if (event.key === "Enter") add(optionList.activeIndex);
    else if (!optionList.handleKey(event)) return;
    event.preventDefault();
  };
  return (
    <>
      <input
        type="text"
        role="combobox"
        aria-label="Add a column"
        aria-expanded="true"
        aria-controls="attributes"
        aria-activedescendant={options[optionList.activeIndex] && `attributes-${optionList.activeIndex}`}
        placeholder="Add an attribute, such as http.route"
        autocomplete="off"
        autofocus
        spellcheck={false}
        value={text}
        onInput={(event) => edit(event.currentTarget.value)}
        onKeyDown={handleKey}
      />
      <OptionList id="attributes" label="Attributes" options={options} state={optionList} onSelect={add} />
    </>
  );
}
