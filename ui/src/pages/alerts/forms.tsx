/** Buttons and forms that change something. */
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";

import { user } from "../../api/me";
import { parseMatchers } from "./matchers";
import { canWrite, useAction } from "./requests";

const NAME_KEY = "user-name";
const MATCHERS_HINT = 'Write conditions on labels, such as service="cart", severity=~"info|warning"';
const HOURS = { "1 hour": 1, "4 hours": 4, "1 day": 24, "1 week": 168 };

interface ButtonProps {
  onClick: (button: HTMLButtonElement) => void;
  /** The accessible name, if several buttons have the same text. */
  label?: string;
  children: ComponentChildren;
}

/** A button that is disabled for clients that may only read. The page says why. */
export function WriteButton({ onClick, label, children }: ButtonProps) {
  return (
    <button
      type="button"
      disabled={!canWrite.value}
      aria-label={label}
      aria-describedby={canWrite.value ? undefined : "read-only"}
      onClick={(event) => onClick(event.currentTarget)}
    >
      {children}
    </button>
  );
}

export function ActionError({ error }: { error: string | undefined }) {
  return error ? (
    <span class="bad" role="alert">
      {error}
    </span>
  ) : null;
}

/** Return the open form of a group of buttons, and functions to open and close it. Closing focuses its button again. */
export function useForm<Name extends string>(initial?: Name) {
  const [name, setName] = useState(initial);
  const opener = useRef<HTMLButtonElement | undefined>(undefined);
  const open = (next: Name) => (button: HTMLButtonElement) => {
    opener.current = button;
    setName(next);
  };
  const close = () => {
    setName(undefined);
    opener.current?.focus();
  };
  return [name, open, close] as const;
}

export function AcknowledgeForm({ incident, close }: { incident: string; close: () => void }) {
  const [{ error }, run] = useAction("POST", `/api/v1/incidents/${encodeURIComponent(incident)}/acknowledge`);
  const submit = ({ by, comment, until }: Entries) => run({ by, comment, until: `${until.getTime()}000000` });
  return (
    <Form title="Acknowledge" hours={24} {...{ submit, error, close }}>
      <p class="quiet">Stops repeated notifications and escalations of this incident.</p>
    </Form>
  );
}

export function SilenceForm({ matchers: initial, close }: { matchers: string; close: () => void }) {
  const [text, setText] = useState(initial);
  const [isInvalid, setInvalid] = useState(false);
  const [action, run] = useAction("POST", "/alertmanager/api/v2/silences");
  const submit = async ({ by, comment, until }: Entries) => {
    const matchers = parseMatchers(text);
    setInvalid(!matchers);
    return matchers !== undefined && run({ matchers, createdBy: by, comment, endsAt: until.toISOString() });
  };
  const error = isInvalid ? MATCHERS_HINT : action.error;
  return (
    <Form title="Silence" hours={4} {...{ submit, error, close }}>
      <p class="quiet">Stops all notifications of the alerts with these labels.</p>
      <label class="wide-field">
        Labels
        <input
          type="text"
          placeholder='service="cart"'
          spellcheck={false}
          aria-invalid={isInvalid}
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </label>
    </Form>
  );
}

interface Entries {
  by: string;
  comment: string;
  until: Date;
}

interface FormProps {
  title: string;
  /** The preselected duration. */
  hours: number;
  /** Returns whether it succeeded. */
  submit: (entries: Entries) => Promise<boolean>;
  error: string | undefined;
  close: () => void;
  children: ComponentChildren;
}

function Form({ title, hours: initialHours, submit, error, close, children }: FormProps) {
  const form = useRef<HTMLFormElement>(null);
  const [by, setBy] = useState(localStorage.getItem(NAME_KEY) ?? "");
  const [comment, setComment] = useState("");
  const [hours, setHours] = useState(initialHours);
  useEffect(() => form.current?.querySelector("input")?.focus(), []);
  const handleSubmit = async (event: Event) => {
    event.preventDefault();
    localStorage.setItem(NAME_KEY, by);
    if (await submit({ by, comment, until: new Date(Date.now() + hours * 3_600_000) })) close();
  };
  return (
    <form
      ref={form}
      class="card alert-form"
      aria-label={title}
      onSubmit={(event) => void handleSubmit(event)}
      onKeyDown={(event) => event.key === "Escape" && close()}
    >
      {children}
      {!user.value && (
        <label>
          Your name
          <input type="text" maxLength={200} value={by} onInput={(event) => setBy(event.currentTarget.value)} />
        </label>
      )}
      <label>
        Comment
        <input type="text" value={comment} onInput={(event) => setComment(event.currentTarget.value)} />
      </label>
      <label>
        Duration
        <select value={hours} onChange={(event) => setHours(Number(event.currentTarget.value))}>
          {Object.entries(HOURS).map(([text, value]) => (
            <option key={text} value={value}>
              {text}
            </option>
          ))}
        </select>
      </label>
      <p class="tools">
        <button type="submit" class="main" disabled={!canWrite.value}>
          {title}
        </button>
        <button type="button" onClick={close}>
          Cancel
        </button>
        <ActionError error={error} />
      </p>
    </form>
  );
}
