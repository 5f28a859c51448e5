import { signal } from "@preact/signals";

import { sendJson } from "../../api/client";
import { describeRequirement, isDenied } from "../../api/me";
import type { ErrorGroup } from "../../api/schemas";
import { showToast } from "../../components/toast";

type Action = "resolve" | "mute" | "reopen";

const RESULTS: Record<Action, string> = { resolve: "resolved", mute: "muted", reopen: "open again" };
const RESTORING: Record<ErrorGroup["state"], Action> = { open: "reopen", resolved: "resolve", muted: "mute" };

/** Changes with the state of any error, so that queries load again. */
export const errorsRevision = signal("");

export const errorPath = (id: string): string => `/api/v1/errors/${encodeURIComponent(id)}`;

async function send(group: ErrorGroup, action: Action, query = ""): Promise<boolean> {
  const { error } = await sendJson("POST", `${errorPath(group.id)}/${action}${query}`);
  if (error) showToast(`Cannot ${action} the error: ${error}`, { isError: true });
  errorsRevision.value = String(performance.now());
  return !error;
}

async function change(group: ErrorGroup, action: Action): Promise<void> {
  // A regression is an error that was resolved before its latest exception.
  const undo = () => (group.is_regression ? send(group, "resolve", `?at=${group.changed}`) : send(group, RESTORING[group.state]));
  if (await send(group, action)) showToast(`${group.type || "The error"} is ${RESULTS[action]}`, { undo });
}

/** The buttons that change the state of an error. */
export function ErrorActions({ group, isInMenu = false }: { group: ErrorGroup; isInMenu?: boolean }) {
  const button = (action: Action, text: string, title: string, isMain = false) => (
    <button
      type="button"
      class={isMain && !isInMenu ? "main" : undefined}
      disabled={isDenied("change_errors")}
      title={isDenied("change_errors") ? describeRequirement(`${action} errors`) : title}
      onClick={() => void change(group, action)}
    >
      {text}
    </button>
  );
  const resolve = button("resolve", "Resolve", "If it occurs again, it is marked as a regression", true);
  if (group.state === "resolved") return button("reopen", "Reopen", "List it as open again");
  return (
    <>
      {group.state === "muted"
        ? button("reopen", "Unmute", "List it as open again")
        : button("mute", "Mute", "Hide it from open errors, and raise no alert for it as a new exception")}
      {resolve}
    </>
  );
}
