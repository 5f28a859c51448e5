/** Reads the stacks of one span, which may come from a file. The server's `traces/stacks.py` describes the format. */
import type { StackFrame, StackTotal } from "../api/schemas";

export const STACKS_ATTRIBUTE = "spanhouse.profile.stacks";

const MAX_STACKS = 32;
const MAX_FRAMES = 32;
const LINE = /^(.+) (\d{1,9})$/;
const FRAME = /^(~?)([^(]{1,200}) \((.{1,300}):(\d{1,9})\)$/;

export type Stack = Pick<StackTotal, "frames" | "markers" | "duration_ns">;

/** Return the stacks of an attribute, without malformed lines and frames. */
export function parseStacks(text: string): Stack[] {
  return text.split("\n", MAX_STACKS).flatMap((line) => {
    const [, stack, milliseconds] = LINE.exec(line.trim()) ?? [];
    if (!stack) return [];
    const parts = stack.split(";").slice(-MAX_FRAMES);
    const markers = parts.filter((part) => part.startsWith("[") && part.endsWith("]"));
    return {
      frames: parts.flatMap(parseFrame),
      markers: markers.map((marker) => marker.slice(1, -1)),
      duration_ns: Number(milliseconds) * 1e6,
    };
  });
}

function parseFrame(text: string): StackFrame[] {
  const [, librarySign, name, file, line] = FRAME.exec(text) ?? [];
  if (!name || !file) return [];
  return [{ function: name, file, line: Number(line), is_library: librarySign !== "" }];
}
