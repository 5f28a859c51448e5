import { useEffect, useRef, useState } from "preact/hooks";

import type { TimeBounds } from "../../components/time-series";
import { formatUnixTime } from "../../format";
import { type Grip, type RangeName, type Ranges, moveRange } from "./ranges";

const TITLES = { baseline: "Baseline", window: "Window" } as const;
const KEY_STEPS: Readonly<Record<string, number>> = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1, PageDown: -10, PageUp: 10 };
/** An analysis is expensive, so it waits for further keys. */
const KEY_PAUSE_MS = 600;

interface Props {
  ranges: Ranges;
  axis: TimeBounds;
  onChange: (ranges: Ranges) => void;
}

/** Both ranges as bands over the charts, each with a bar that users can move and resize. */
export function RangeBars({ ranges, axis, onChange }: Props) {
  const [draft, setDraft] = useState<Ranges>();
  const drag = useRef<{ x: number; origin: Ranges; moved?: Ranges }>(undefined);
  const keyTimer = useRef<number>(undefined);
  const track = useRef<HTMLDivElement>(null);
  // The draft stays until its answer arrives.
  useEffect(() => void (drag.current || keyTimer.current || setDraft(undefined)), [ranges]);
  useEffect(() => () => clearTimeout(keyTimer.current), []);
  const shown = draft ?? ranges;
  const length = axis[1] - axis[0];
  const keyStep = length < 1800 ? 10 : 60 * Math.ceil(length / 7200);

  const cancelTimer = () => {
    clearTimeout(keyTimer.current);
    keyTimer.current = undefined;
  };
  const commit = (moved: Ranges) => {
    cancelTimer();
    onChange(moved);
  };
  const dragHandlers = (name: RangeName, grip: Grip) => ({
    onPointerDown: (event: PointerEvent) => {
      if (event.button !== 0) return;
      (event.currentTarget as Element).setPointerCapture(event.pointerId);
      drag.current = { x: event.clientX, origin: shown };
    },
    onPointerMove: ({ clientX }: PointerEvent) => {
      if (!drag.current || (clientX === drag.current.x && !drag.current.moved)) return;
      const seconds = ((clientX - drag.current.x) / track.current!.clientWidth) * length;
      setDraft((drag.current.moved = moveRange(drag.current.origin, name, grip, seconds, axis)));
    },
    onLostPointerCapture: () => {
      if (drag.current?.moved) commit(drag.current.moved);
      drag.current = undefined;
    },
  });
  const pressKey = (event: KeyboardEvent, name: RangeName, grip: Grip) => {
    const steps = KEY_STEPS[event.key];
    if (!steps || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    const moved = moveRange(shown, name, event.shiftKey ? "whole" : grip, steps * keyStep, axis);
    setDraft(moved);
    cancelTimer();
    keyTimer.current = window.setTimeout(() => commit(moved), KEY_PAUSE_MS);
  };
  const slider = (name: RangeName, grip: Grip, time: number) => (
    <span
      class={`range-grip ${grip}`}
      role="slider"
      tabIndex={0}
      aria-label={`${TITLES[name]} ${grip}`}
      aria-valuemin={axis[0]}
      aria-valuemax={axis[1]}
      aria-valuenow={time}
      aria-valuetext={formatUnixTime(time)}
      title="Drag, or use the arrow keys. With Shift, they move the whole range."
      onKeyDown={(event) => pressKey(event, name, grip)}
      {...dragHandlers(name, grip)}
    />
  );
  const percent = (seconds: number) => `${(seconds / length) * 100}%`;
  return (
    <div class="range-bands" ref={track}>
      {(["baseline", "window"] as const).map((name) => {
        const [from, to] = shown[name];
        return (
          <div key={name} class={`range-band ${name}`} style={{ left: percent(from - axis[0]), width: percent(to - from) }}>
            <span class="range-bar" {...dragHandlers(name, "whole")}>
              {TITLES[name]}
            </span>
            {slider(name, "start", from)}
            {slider(name, "end", to)}
          </div>
        );
      })}
    </div>
  );
}
