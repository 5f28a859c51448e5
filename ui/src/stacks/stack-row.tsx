import "./stacks.css";

import type { ComponentChildren } from "preact";

import { Badge } from "../components/badge";
import { ShareBar } from "../components/share-bar";
import { formatDuration } from "../format";
import { FrameLink } from "../links/frame-link";
import type { Stack } from "./parse";

const MARKER_TEXTS = new Map([
  ["event loop blocked by", "another task blocks the event loop"],
  ["interpreter held by", "another thread holds the GIL"],
  ["other", "other stacks"],
]);

interface Props {
  stack: Stack;
  totalNs: number;
  /** The attributes of the process, for links to its source code. */
  resource: Record<string, unknown>;
  isOpen: boolean;
  children?: ComponentChildren;
}

/** The time of a stack and its innermost function outside libraries. It expands to the frames, the innermost first. */
export function StackRow({ stack, totalNs, resource, isOpen, children }: Props) {
  const frames = stack.frames.toReversed();
  const responsible = frames.find((frame) => !frame.is_library) ?? frames[0];
  return (
    <details class="sampled-stack" open={isOpen}>
      <summary>
        <ShareBar value={stack.duration_ns / (totalNs || 1)} class="" /> <code>{responsible?.function}</code>{" "}
        <span class="quiet">{formatDuration(stack.duration_ns)}</span>{" "}
        {stack.markers.map((marker) => (
          <Badge key={marker}>{MARKER_TEXTS.get(marker) ?? marker}</Badge>
        ))}
      </summary>
      <ol>
        {frames.map((frame, depth) => {
          const location = `${frame.file}:${frame.line}`;
          return (
            <li key={depth} class={frame.is_library ? "quiet" : ""}>
              {frame.function} ({frame.is_library ? location : <FrameLink location={location} resource={resource} />})
            </li>
          );
        })}
      </ol>
      {children}
    </details>
  );
}
