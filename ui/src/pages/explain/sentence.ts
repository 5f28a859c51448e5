import { TIME, displayName } from "../../format";

const DAY_MS = 86_400_000;

/**
 * Return a sentence of the API for display. A line never breaks between a number and its unit.
 *
 * `near`: an instant near the times in the sentence, in nanoseconds since 1970. With it, they are in the local time zone.
 */
export function formatSentence(text: string, near?: string): string {
  return displayName(text)
    .replace(/(\d) %/g, "$1%")
    .replace(/(\d) ([nµm]?s\b)/g, "$1\u00a0$2")
    .replace(/(?<=since )([01]\d|2[0-3])(:[0-5]\d){2} UTC/g, (clock) => (near ? toLocalClock(clock, near) : clock));
}

/** The offset of the time zone depends on the date, which the sentence lacks. */
function toLocalClock(clock: string, near: string): string {
  const timeOfDay = Date.parse(`1970-01-01T${clock.replace(" UTC", "Z")}`);
  const day = Math.round((Number(near) / 1e6 - timeOfDay) / DAY_MS);
  return new Date(day * DAY_MS + timeOfDay).toLocaleTimeString(undefined, { ...TIME, second: "2-digit" });
}
