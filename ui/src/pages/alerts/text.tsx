/** Short labels that all views of alerts use. */
import { formatCount } from "../../format";
import type { ListMeta } from "./types";

/** Text from users, in which http and https addresses are links. */
export function LinkedText({ value }: { value: string }) {
  const parts = value.split(/(\bhttps?:\/\/[^\s<>"]*[^\s<>".,;:!?)'])/i);
  return (
    <bdi>
      {parts.map((part, index) =>
        index % 2 ? (
          <a href={part} target="_blank" rel="noreferrer">
            {part}
          </a>
        ) : (
          part
        ),
      )}
    </bdi>
  );
}

export function TruncationNotice({ meta, hint }: { meta: ListMeta; hint: string }) {
  return meta.truncated ? (
    <p class="notice">
      Only a part of at least {formatCount(meta.total)} results is shown. {hint}
    </p>
  ) : null;
}

export function formatValue(value: number | null): string {
  return value === null ? "–" : formatCount(value);
}
