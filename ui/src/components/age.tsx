import { signal } from "@preact/signals";

import { formatTime } from "../format";

/** For what changes with the time alone, such as the age of an incident. It stands still while the page is hidden. */
export const currentMinute = signal(Math.floor(Date.now() / 60_000));
setInterval(() => document.hidden || (currentMinute.value = Math.floor(Date.now() / 60_000)), 5000);

/** The time since an instant, in whole units. */
export function Age({ since }: { since: string }) {
  void currentMinute.value; // renders again every minute
  const minutes = Math.floor((Date.now() - Number(since) / 1e6) / 60_000);
  const hours = Math.floor(minutes / 60);
  const age = hours >= 48 ? `${Math.floor(hours / 24)} d` : hours >= 2 ? `${hours} h` : `${minutes} min`;
  return <span title={formatTime(since)}>{minutes < 1 ? "just now" : `${age} ago`}</span>;
}
