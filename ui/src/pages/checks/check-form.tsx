import { useEffect, useRef, useState } from "preact/hooks";

import { type Outcome, sendJson } from "../../api/client";
import type { CheckTrial } from "../../api/schemas";
import { EncryptionNotice } from "../../components/encryption-notice";
import { FormDialog } from "../../components/form-dialog";
import { Select } from "../../components/inputs";
import { displayName } from "../../format";
import { setParameters } from "../../state/location";
import { type Draft, type Field, TYPES, draftType, fieldsOf, isMultiline, suggestName, toDefinition, toDraft } from "./draft";
import { checkPath, sendChange } from "./requests";
import { StepList } from "./step-list";
import { findStepKey, toStepDraft, toSteps, withoutStepPrefix } from "./steps";
import { TYPE_NAMES } from "./text";
import { TrialResult } from "./trial";
import type { Definition } from "./types";

const BASIC_KEYS = ["interval", "locations", "group", "record", "name_server", "expect.records", "tls", "starttls", "grace", "time_zone"];
const TARGET_EXAMPLES: Readonly<Record<string, string>> = {
  http: "https://shop.example/health",
  tcp: "db.example:5432",
  tls: "mail.example:465",
  dns: "shop.example",
  grpc: "cart.example:50051/shop.Cart",
  ping: "gateway.example",
  heartbeat: "1h, 30 2 * * *, or as in systemd: Mon..Fri 02:30",
};

interface Props {
  /** The check to change. Without it, the form creates one. */
  stored?: { name: string; definition: Definition };
  usedNames?: readonly string[];
  locations: readonly string[];
  onCreated?: (name: string, type: string) => void;
  close: () => void;
}

/** A dialog that creates or changes a check. Only the target is required. */
export function CheckForm({ stored, usedNames = [], locations, onCreated, close }: Props) {
  const ref = useRef<HTMLDivElement>(null);
  const [draft, setDraft] = useState<Draft>(stored ? { ...toDraft(stored.definition), ...toStepDraft(stored.definition) } : {});
  const [outcome, setOutcome] = useState<Outcome<CheckTrial> & { isTesting?: boolean }>({});
  const type = draftType(draft);
  const fields = fieldsOf(type);
  const isHeartbeat = type === "heartbeat";
  const suggestedName = suggestName(isHeartbeat ? "job" : (draft["target"] ?? ""), usedNames);
  const name = stored?.name ?? (draft["name"]?.trim() || suggestedName);
  // The server names the target by its type, and a part of a value as in `locations[1]` or `headers.accept`.
  const path = outcome.parameter?.replace(/\[.*|(?<=^headers)\..*/, "");
  const invalidField = path === type ? "target" : [...fields.map(({ key }) => key), "name"].find((key) => key === path);
  const invalidKey = invalidField ?? findStepKey(draft, outcome.parameter ?? "");
  useEffect(() => {
    const input = ref.current?.closest("form")?.querySelector<HTMLElement>("[aria-invalid=true]");
    input?.closest("details")?.setAttribute("open", "");
    input?.focus();
    if (!input && (outcome.result || outcome.error)) ref.current?.scrollIntoView({ block: "center" });
  }, [outcome]);

  const define = () => ({
    ...toDefinition(draft, stored?.definition),
    steps: type === "http" ? toSteps(draft, stored?.definition) : undefined,
  });
  const save = async () => {
    const definition = define();
    const problem = findNameProblem(name, usedNames);
    const { error, parameter } = problem ?? (await sendChange("PUT", checkPath(name), definition));
    setOutcome(error ? { error, parameter } : {});
    if (error) return "The check is not saved.";
    if (!stored) onCreated?.(name, type);
    setParameters({ check: name, new: "" }, { replace: true });
  };
  const test = async () => {
    if (outcome.isTesting || !ref.current?.closest("form")?.reportValidity()) return;
    setOutcome({ isTesting: true });
    const definition = define();
    setOutcome(findNameProblem(name, usedNames) ?? (await sendJson("POST", `${checkPath(name)}/test`, definition)));
  };
  const bind = (key: string) => ({
    value: draft[key] ?? "",
    onInput: ({ currentTarget: { value } }: { currentTarget: { value: string } }) =>
      setDraft((last) => ({ ...last, [key]: value })),
  });
  const field = ({ key, label, placeholder, options }: Field) => {
    const isInvalid = key === invalidKey;
    const validity = { "aria-invalid": isInvalid, "aria-describedby": isInvalid ? "check-error" : undefined };
    const attributes = { placeholder, spellcheck: false, ...validity, ...bind(key) };
    return (
      <div key={key} class={key === "target" ? "whole-row" : undefined}>
        <label>
          {label}
          {options ? (
            <select {...validity} {...bind(key)}>
              {options.map(([value, text]) => (
                <option value={value}>{text}</option>
              ))}
            </select>
          ) : isMultiline(withoutStepPrefix(key)) ? (
            <textarea rows={2} {...attributes} />
          ) : (
            <input type="text" autocapitalize="off" required={key === "target"} {...attributes} />
          )}
        </label>
        {isInvalid && <FormError text={outcome.error?.replace(`${outcome.parameter}: `, "")} />}
        {["headers", "client_key"].includes(key) && draft[key] && <EncryptionNotice />}
        {key === "locations" && locations.length > 0 && <small class="quiet">Known: {locations.join(", ")}</small>}
      </div>
    );
  };
  return (
    <FormDialog
      title={stored ? `Edit ${displayName(stored.name)}` : "New check"}
      class="check-form"
      action={stored ? "Save" : "Create"}
      submit={save}
      close={close}
      isDrawer
      secondary={
        !isHeartbeat && (
          <button type="button" onClick={() => void test()}>
            {outcome.isTesting ? "Testing…" : "Test now"}
          </button>
        )
      }
    >
      {field({
        key: "target",
        label: isHeartbeat ? "Period or schedule" : "URL or address",
        placeholder: TARGET_EXAMPLES[type] ?? "kafka.example:9092/topic",
      })}
      {!stored && field({ key: "name", label: "Name", placeholder: suggestedName || "the host" })}
      <Select
        label="Type"
        value={draft["type"] ?? ""}
        set={(value) => setDraft({ ...draft, type: value })}
        options={[
          ["", `Automatic: ${TYPE_NAMES[draftType({ ...draft, type: "" })]}`],
          ...TYPES.map((each) => [each, TYPE_NAMES[each]!] as const),
        ]}
      />
      {fields.filter(({ key }) => BASIC_KEYS.includes(key)).map(field)}
      <label class="checkbox whole-row">
        <input
          type="checkbox"
          checked={Boolean(draft["public"])}
          onChange={({ currentTarget: { checked } }) => setDraft((last) => ({ ...last, public: checked ? "true" : "" }))}
        />
        Show on the public status page
      </label>
      <details class="whole-row">
        <summary>{isHeartbeat ? "More" : "Expectations and more"}</summary>
        <div class="fields">{fields.filter(({ key }) => !BASIC_KEYS.includes(key)).map(field)}</div>
      </details>
      {type === "http" && <StepList draft={draft} setDraft={setDraft} field={field} />}
      <div ref={ref} class="whole-row" role="status">
        {outcome.result && <TrialResult trial={outcome.result} />}
        {outcome.error && !invalidKey && <FormError text={outcome.error} />}
      </div>
    </FormDialog>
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
function findNameProblem(name: string, usedNames: readonly string[]): Outcome<never> | undefined {
  const parameter = "name";
  if (usedNames.includes(name)) return { error: "there is already a check with this name", parameter };
  if (/\/|^\.*$/.test(name)) return { error: "a name needs a character other than a dot, and cannot contain /", parameter };
}
