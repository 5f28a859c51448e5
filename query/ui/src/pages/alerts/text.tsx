/** Small texts that all views of alerts use. */
import { formatCount, formatTime } from "../../format";
import { currentMinute } from "./requests";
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

/** The time since an instant, in whole units. */
export function Age({ since }: { since: string }) {
  void currentMinute.value; // renders again every minute
  const minutes = Math.floor((Date.now() - Number(since) / 1e6) / 60_000);
  const hours = Math.floor(minutes / 60);
  const age = hours >= 48 ? `${Math.floor(hours / 24)} d` : hours >= 2 ? `${hours} h` : `${minutes} min`;
  return <span title={formatTime(since)}>{minutes < 1 ? "just now" : `${age} ago`}</span>;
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
