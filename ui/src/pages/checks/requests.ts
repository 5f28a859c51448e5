/** Changes of checks. */
import { signal } from "@preact/signals";
import { useState } from "preact/hooks";

import { type Outcome, sendJson } from "../../api/client";

/** Changes with each change, so that queries load again. */
export const checksRevision = signal("");

export const checkPath = (name: string): string => `/api/v1/checks/${encodeURIComponent(name)}`;

/** Return why the last change has failed, and a function that sends a change and returns whether it succeeded. */
export function useChange() {
  const [state, setState] = useState<Outcome<unknown> & { isRunning?: boolean }>({});
  const change = async (method: "PUT" | "POST" | "DELETE", path: string, body?: object): Promise<boolean> => {
    if (state.isRunning) return false;
    setState({ isRunning: true });
    const outcome = await sendJson(method, path, body);
    setState(outcome);
    if (!outcome.error) checksRevision.value = String(performance.now());
    return !outcome.error;
  };
  return [state, change] as const;
}
