/** The visible part of a trace, in nanoseconds since its start. */

export interface TimeWindow {
  start: number;
  end: number;
}

const MIN_LENGTH = 100;

/** Parse a value such as "250-9000". Returns the whole trace if it is invalid. */
export function parseTimeWindow(text: string, duration: number): TimeWindow {
  const [, start, end] = /^(\d+)-(\d+)$/.exec(text) ?? [];
  const parsed = { start: Number(start), end: Math.min(duration, Number(end)) };
  return parsed.end > parsed.start ? parsed : { start: 0, end: Math.max(1, duration) };
}

/** Format a window for the URL, as "" for the whole trace. */
export function formatTimeWindow({ start, end }: TimeWindow, duration: number): string {
  return start <= 0 && end >= duration ? "" : `${Math.floor(start)}-${Math.ceil(end)}`;
}

/**
 * Zoom and move a window, but keep it inside the trace. `factor` scales its length; `shift` is a share of the length.
 */
export function adjustTimeWindow({ start, end }: TimeWindow, duration: number, { factor = 1, shift = 0 }): TimeWindow {
  const length = Math.min(duration, Math.max(MIN_LENGTH, (end - start) * factor));
  const newStart = (start + end - length) / 2 + shift * length;
  const clampedStart = Math.min(Math.max(0, newStart), duration - length);
  return { start: clampedStart, end: clampedStart + length };
}

/** Return the position of a period in a window as shares of its length, or null if it is outside. */
export function positionInWindow(
  start: number,
  end: number,
  timeWindow: TimeWindow,
): { left: number; width: number } | null {
  if (end < timeWindow.start || start > timeWindow.end) return null;
  const length = timeWindow.end - timeWindow.start;
  const left = Math.max(0, (start - timeWindow.start) / length);
  return { left, width: Math.min(1, (end - timeWindow.start) / length) - left };
}
