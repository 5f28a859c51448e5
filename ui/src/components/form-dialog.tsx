import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { Dialog } from "./dialog";
import { withManualLinks } from "./manual-link";
import "./form-dialog.css";

interface Props {
  title: string;
  class?: string;
  /** The text of the main button. Without it and `submit`, the dialog only shows something. */
  action?: string;
  /** Return why it has failed. Otherwise the dialog closes. */
  submit?: (form: HTMLFormElement) => Promise<string | undefined>;
  close: () => void;
  /** Whether to show it at the right edge, as high as the window. */
  isDrawer?: boolean;
  /** Whether the form still waits for data that `submit` needs. */
  isLoading?: boolean;
  /** Secondary buttons, at the left of the footer. */
  secondary?: ComponentChildren;
  children: ComponentChildren;
}

export function FormDialog({ title, class: name = "", action, submit, close, isDrawer, isLoading, secondary, children }: Props) {
  const [state, setState] = useState<{ error?: string; isRunning?: boolean }>({});
  const handleSubmit = async (event: Event) => {
    event.preventDefault();
    if (state.isRunning) return;
    setState({ isRunning: true });
    const error = await submit?.(event.currentTarget as HTMLFormElement);
    if (error) setState({ error });
    else close();
  };
  return (
    <Dialog title={title} class={`form-dialog ${isDrawer ? "drawer" : ""} ${name}`} close={close}>
      <form onSubmit={(event) => void handleSubmit(event)}>
        <h2>{title}</h2>
        <div class="fields">{children}</div>
        <footer class="tools">
          {state.error && (
            <p class="bad" role="alert">
              {withManualLinks(state.error)}
            </p>
          )}
          {secondary && <div class="tools secondary">{secondary}</div>}
          <button type="button" onClick={close}>
            {action ? "Cancel" : "Close"}
          </button>
          {action && (
            <button type="submit" class="main" disabled={isLoading}>
              {action}
            </button>
          )}
        </footer>
      </form>
    </Dialog>
  );
}
