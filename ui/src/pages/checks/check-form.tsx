import { useEffect, useRef, useState } from "preact/hooks";

import { Name } from "../../components/name";
import { Dialog } from "../../shell/dialog";
import { setParameters } from "../../state/location";
import { type Draft, type Field, TYPES, draftType, fieldsOf, suggestName, toDefinition, toDraft } from "./draft";
import { checkPath, useChange } from "./requests";
import { TYPE_NAMES } from "./text";
import type { Definition } from "./types";

const BASIC_KEYS = ["interval", "locations", "group"];
const MULTILINE_KEYS = ["expect.body_json", "headers", "body"];
const TARGET_EXAMPLES: Readonly<Record<string, string>> = {
  http: "https://shop.example/health",
  tcp: "db.example:5432",
  tls: "mail.example:465",
  ping: "gateway.example",
};

interface Props {
  /** The check to change. Without it, the form creates one. */
  stored?: { name: string; definition: Definition };
  usedNames?: readonly string[];
  locations: readonly string[];
  close: () => void;
}

/** A dialog that creates or changes a check. Only the target is required. */
export function CheckForm({ stored, usedNames = [], locations, close }: Props) {
  const form = useRef<HTMLFormElement>(null);
  const [draft, setDraft] = useState<Draft>(stored ? toDraft(stored.definition) : {});
  const [nameError, setNameError] = useState("");
  const [outcome, change] = useChange();
  const type = draftType(draft);
  const fields = fieldsOf(type);
  const suggestedName = suggestName(draft["target"] ?? "", usedNames);
  const error = nameError || outcome.error;
  // The server names the target by its type, and a part of a value as in `locations[1]` or `headers.accept`.
  const path = nameError ? "name" : outcome.parameter?.replace(/\[.*|(?<=^headers)\..*/, "");
  const invalidKey = path === type ? "target" : [...fields.map(({ key }) => key), "name"].find((key) => key === path);
  useEffect(() => {
    const input = form.current?.querySelector<HTMLElement>("[aria-invalid=true]");
    input?.closest("details")?.setAttribute("open", "");
    input?.focus();
  }, [outcome, nameError]);

  const handleSubmit = async (event: Event) => {
    event.preventDefault();
    const name = stored?.name ?? (draft["name"]?.trim() || suggestedName);
    const problem = findNameProblem(name, usedNames);
    setNameError(problem);
    if (problem || !(await change("PUT", checkPath(name), toDefinition(draft, stored?.definition)))) return;
    close();
    setParameters({ check: name });
  };
  const bind = (key: string) => ({
    value: draft[key] ?? "",
    onInput: ({ currentTarget: { value } }: { currentTarget: { value: string } }) =>
      setDraft((last) => ({ ...last, [key]: value })),
  });
  const field = ({ key, label, placeholder }: Field) => {
    const isInvalid = key === invalidKey;
    const validity = { "aria-invalid": isInvalid, "aria-describedby": isInvalid ? "check-error" : undefined };
    const attributes = { placeholder, spellcheck: false, ...validity, ...bind(key) };
    return (
      <div key={key} class={key === "target" ? "whole-row" : undefined}>
        <label>
          {label}
          {MULTILINE_KEYS.includes(key) ? (
            <textarea rows={2} {...attributes} />
          ) : (
            <input type="text" autocapitalize="off" required={key === "target"} {...attributes} />
          )}
        </label>
        {isInvalid && <FormError text={error?.replace(`${outcome.parameter}: `, "")} />}
        {key === "locations" && locations.length > 0 && <small class="quiet">Known: {locations.join(", ")}</small>}
      </div>
    );
  };
  return (
    <Dialog title={stored ? "Edit check" : "New check"} class="check-dialog" close={close}>
      <form ref={form} onSubmit={(event) => void handleSubmit(event)}>
        <h2>{stored ? ["Edit ", <Name value={stored.name} />] : "New check"}</h2>
        <div class="check-fields">
          {field({ key: "target", label: "URL or address", placeholder: TARGET_EXAMPLES[type] ?? "kafka.example:9092/topic" })}
          {!stored && field({ key: "name", label: "Name", placeholder: suggestedName || "the host" })}
          <label>
            Type
            <select {...bind("type")}>
              <option value="">Automatic: {TYPE_NAMES[draftType({ ...draft, type: "" })]}</option>
              {TYPES.map((name) => (
                <option key={name} value={name}>
                  {TYPE_NAMES[name]}
                </option>
              ))}
            </select>
          </label>
          {fields.filter(({ key }) => BASIC_KEYS.includes(key)).map(field)}
        </div>
        <details>
          <summary>Expectations and more</summary>
          <div class="check-fields">{fields.filter(({ key }) => !BASIC_KEYS.includes(key)).map(field)}</div>
        </details>
        {error && !invalidKey && <FormError text={error} />}
        <div class="tools">
          <button type="button" onClick={close}>
            Cancel
          </button>
          <button type="submit" class="main">
            {stored ? "Save" : "Create"}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

function FormError({ text }: { text: string | undefined }) {
  return (
    <p id="check-error" class="bad" role="alert">
      {text}
    </p>
  );
}

/** Return what the server cannot report: it would replace a check of the same name, and the name is a part of the path. */
function findNameProblem(name: string, usedNames: readonly string[]): string {
  if (usedNames.includes(name)) return "there is already a check with this name";
  return /\/|^\.*$/.test(name) ? "a name needs a character other than a dot, and cannot contain /" : "";
}
