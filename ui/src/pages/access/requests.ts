/** Requests for users, tokens and the audit log. Instants are nanoseconds since 1970, as text. */
import { signal } from "@preact/signals";

import { type Outcome, sendJson } from "../../api/client";
import { type QueryResult, useQuery } from "../../api/query";

export const USERS = "/api/v1/users";
export const TOKENS = "/api/v1/tokens";
export const AUDIT = "/api/v1/audit";

/** Changes with each change, so that the lists load again. */
const revision = signal("");

export const itemPath = (list: string, name: string): string => `${list}/${encodeURIComponent(name)}`;

export function useList<T>(path: string): QueryResult<T> {
  return useQuery<T>(path, {}, { refetchOnUpdate: false, revision: revision.value });
}

export async function sendChange<T>(method: string, path: string, body?: object): Promise<Outcome<T>> {
  const outcome = await sendJson<T>(method, path, body);
  revision.value = String(performance.now());
  return outcome;
}
