import type { ComponentChildren } from "preact";

import type { ApiError } from "../api/client";
import { withManualLinks } from "../components/manual-link";

interface Props {
  id: string;
  filter: string;
  error: ApiError;
  /** Further help. */
  children?: ComponentChildren;
}

/** An error in a filter, with the invalid part highlighted. */
export function FilterError({ id, filter, error, children }: Props) {
  const [before, word, after] = splitAtPosition(filter, error.position ?? 0);
  return (
    <div id={id} class="notice problem filter-problem" role="alert">
      {error.position !== undefined && (
        <p>
          <code>
            {before}
            <mark>{word || "…"}</mark>
            {after}
          </code>
        </p>
      )}
      <p>{withManualLinks(error.detail.replace(/^at position \d+: /, ""))}</p>
      {children}
    </div>
  );
}

/** Split a filter before and after the word at a position. The API counts Unicode characters, not UTF-16 code units. */
export function splitAtPosition(filter: string, position: number): [string, string, string] {
  const characters = Array.from(filter);
  const rest = characters.slice(position).join("");
  const word = /^(\s*[\w.]+|\s*\S?)/.exec(rest)?.[0] ?? "";
  return [characters.slice(0, position).join(""), word, rest.slice(word.length)];
}
