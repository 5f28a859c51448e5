/** Merges spans with equal operations on the path from the root into calls. */
import { computeSelfTimes } from "./statistics";
import type { Trace } from "./trace";

export interface CallNode {
  service: number;
  name: string;
  /** The number of merged spans. */
  count: number;
  /** Nanoseconds without (`selfTime`) and with (`totalTime`) the calls below. */
  selfTime: number;
  totalTime: number;
  parent: CallNode | undefined;
  children: Map<string, CallNode>;
}

/** A call with its horizontal position and width as shares, and its row. */
export interface Frame {
  call: CallNode;
  left: number;
  width: number;
  line: number;
}

const MIN_WIDTH = 0.002;
const MAX_LINES = 200;

/** Return the root of the call tree, which stands for the whole trace. */
export function buildCallTree(trace: Trace): CallNode {
  const selfTimes = computeSelfTimes(trace);
  const root = createCall(-1, "All", undefined);
  const callBySpan: CallNode[] = [];
  const calls: CallNode[] = [];
  trace.spans.forEach(({ service, name, parentIndex }, index) => {
    const parentCall = callBySpan[parentIndex] ?? root;
    const key = `${service} ${name}`;
    let call = parentCall.children.get(key);
    if (!call) calls.push((call = createCall(service, name, parentCall)));
    parentCall.children.set(key, call);
    call.count += 1;
    call.selfTime += selfTimes[index] ?? 0;
    callBySpan.push(call);
  });
  for (const call of calls.reverse()) {
    call.totalTime += call.selfTime;
    if (call.parent) call.parent.totalTime += call.totalTime;
  }
  return root;
}

/**
 * Return the frames of a flame graph in which the selected call has the full width. Calls that are too narrow are left
 * out.
 */
export function layoutFrames(selected: CallNode): Frame[] {
  const ancestors: CallNode[] = [];
  for (let call = selected.parent; call; call = call.parent) ancestors.unshift(call);
  const frames: Frame[] = ancestors.map((call, line) => ({ call, left: 0, width: 1, line }));
  const pending: Frame[] = [{ call: selected, left: 0, width: 1, line: ancestors.length }];
  for (let frame = pending.pop(); frame; frame = pending.pop()) {
    frames.push(frame);
    let { left } = frame;
    for (const call of [...frame.call.children.values()].sort((first, second) => second.totalTime - first.totalTime)) {
      const width = call.totalTime / (selected.totalTime || 1);
      if (width >= MIN_WIDTH && frame.line < ancestors.length + MAX_LINES)
        pending.push({ call, left, width, line: frame.line + 1 });
      left += width;
    }
  }
  return frames;
}

function createCall(service: number, name: string, parent: CallNode | undefined): CallNode {
  return { service, name, count: 0, selfTime: 0, totalTime: 0, parent, children: new Map() };
}
