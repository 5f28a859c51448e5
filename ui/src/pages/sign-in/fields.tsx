/** Inputs for names and passwords. They keep their own values, because password managers may fill them without events. */
import { useEffect, useId, useRef, useState } from "preact/hooks";

import "./sign-in.css";

/** Return the values of a form by the names of its inputs. */
export function readForm(form: HTMLFormElement): Record<string, string> {
  return Object.fromEntries(new FormData(form)) as Record<string, string>;
}

function useInitialFocus(hasFocus: boolean) {
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => void (hasFocus && input.current?.focus()), []);
  return input;
}

/** The name of a user. A known one cannot be changed: it tells password managers whose password is set. */
export function NameField({ known, hasFocus = false }: { known?: string; hasFocus?: boolean }) {
  return (
    <label class="credential whole-row">
      Name
      <input
        ref={useInitialFocus(hasFocus)}
        type="text"
        name="name"
        autocomplete="username"
        autocapitalize="none"
        spellcheck={false}
        required
        readOnly={known !== undefined}
        defaultValue={known}
      />
    </label>
  );
}

interface Props {
  label: string;
  name: string;
  autocomplete: "current-password" | "new-password" | "off";
  hint?: string;
  hasFocus?: boolean;
}

export function SecretField({ label, name, autocomplete, hint, hasFocus = false }: Props) {
  const id = useId();
  const [isShown, setShown] = useState(false);
  const attributes = { id, name, autocomplete, required: true, spellcheck: false, "aria-describedby": hint && `${id}-hint` };
  return (
    <div class="credential whole-row">
      <label for={id}>{label}</label>
      <div>
        <input
          ref={useInitialFocus(hasFocus)}
          {...attributes}
          type={(isShown ? "text" : "password") as "password"}
          autocapitalize="none"
        />
        <button type="button" aria-label={`Show ${label.toLowerCase()}`} aria-pressed={isShown} onClick={() => setShown(!isShown)}>
          Show
        </button>
      </div>
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

export function NewPasswordField({ hasFocus = false }) {
  const hint = "At least 15 characters, such as four unrelated words.";
  return <SecretField label="New password" name="password" autocomplete="new-password" {...{ hint, hasFocus }} />;
}

export function PlainHttpWarning() {
  return (
    <p class="notice problem whole-row" role="note">
      This connection is not encrypted. Others in the network can read your password or token. Ask an admin to set up
      HTTPS.
    </p>
  );
}
