/** Finds files and line numbers in stack traces. */

export interface Frame {
  file: string;
  line: string;
}

/** Longer lines are messages, on which the patterns would be slow. */
const MAX_LINE_LENGTH = 1000;

/** The group `location` becomes the link. */
const FORMATS = [
  /File (?<location>"(?<file>[^"]+)", line (?<line>\d+))/, // Python
  /^\s*at (\S*\/)?(?<namespace>([\w$]+\.)*)[\w$]+\.[^.(]+\((?<location>(?<file>[\w$]+\.\w+):(?<line>\d+))\)/, // JVM
  /^\s*at .*?\) in (?<location>(?<file>.+):line (?<line>\d+))/, // .NET
  /^\s*at ([^(]* \(|async )?(?<location>(?<file>.+):(?<line>\d+):\d+)/, // Node.js
  /^\s+(?<location>(?<file>\S+\.go):(?<line>\d+))/, // Go
  /^\s*(from )?(?<location>(?<file>\S+):(?<line>\d+)):in /, // Ruby
];

/** Return the frame in a line of a stack trace, with the part of the line that names it. */
export function findFrame(text: string): (Frame & { location: string }) | undefined {
  if (text.length > MAX_LINE_LENGTH) return undefined;
  for (const format of FORMATS) {
    const { location, file, line, namespace = "" } = format.exec(text)?.groups ?? {};
    // The JVM prints no directories, but they follow the package.
    if (location && file && line) return { location, file: namespace.replaceAll(".", "/") + file, line };
  }
  return undefined;
}
