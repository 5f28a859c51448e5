import type { TargetedEvent } from "preact";
import { useMemo, useState } from "preact/hooks";

import { liveUpdates } from "../api/live-updates";
import { describeLength, formatTime } from "../format";
import { LIVE_RANGES, isAnalysis, liveRange, range, rangeBounds, searchesLatestChange, selectLiveRange, selectTimeRange } from "../state/range";
import { useDismissible } from "./dismiss";
import { Icon } from "./icon";
import { Popover } from "./popover";
import "./range-picker.css";

/** One button for the time range of the page. */
export function RangePicker() {
  const { from, to } = range.value;
  const { ref, isOpen, toggle, close } = useDismissible();
  const selectedLength = searchesLatestChange.value ? "" : liveRange.value;
  const liveText = selectedLength ? `Last ${describeLength(selectedLength)}` : "Latest change";
  const text = to ? `${formatTime(from)} – ${formatTime(to)}` : liveText;
  const followsData = !to && !isAnalysis.value;
  const isConnected = liveUpdates.value.isConnected;
  const selectLive = (length: string) => {
    selectLiveRange(length);
    close();
  };
  const selectFixed = (start: number, end: number) => {
    selectTimeRange(start, end);
    close();
  };
  return (
    <div class="popover-anchor" ref={ref}>
      <button type="button" class="range-toggle" aria-label={`Time range: ${text}`} aria-expanded={isOpen} onClick={toggle}>
        {followsData ? (
          <span class={`live-dot tone-${isConnected ? "good" : "unknown"}`} title={isConnected ? "Live" : undefined} />
        ) : (
          <Icon name="clock" />
        )}
        {text}
        <Icon name="chevron" />
      </button>
      {isOpen && (
        <Popover class="range-menu">
          <div class="menu-items" role="group" aria-label="Live ranges">
            {LIVE_RANGES.map((length) => (
              <button key={length} type="button" aria-pressed={selectedLength === length} onClick={() => selectLive(length)}>
                Last {describeLength(length)}
              </button>
            ))}
          </div>
          <CustomRange bounds={rangeBounds()} onSelect={selectFixed} />
        </Popover>
      )}
    </div>
  );
}

// Not a constant, because the first use of Intl delays the first paint.
const timeZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

interface CustomRangeProps {
  /** The initial start and end. */
  bounds: readonly [number, number];
  onSelect: (from: number, to: number) => void;
}

/** A form for a fixed start and end, in seconds since 1970. */
export function CustomRange({ bounds, onSelect }: CustomRangeProps) {
  const [start, end] = useMemo(() => bounds.map(toInputValue), []);
  const [isReversed, setReversed] = useState(false);
  const submit = (event: TargetedEvent<HTMLFormElement>) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    const seconds = (name: string) => Date.parse(String(form.get(name))) / 1000;
    if (seconds("from") >= seconds("to")) return setReversed(true);
    onSelect(seconds("from"), seconds("to"));
  };
  const field = { type: "datetime-local", step: 1, min: "1970-01-02T00:00", max: "2200-01-01T00:00" } as const;
  return (
    <form class="custom-range" onSubmit={submit}>
      <label>
        From <input {...field} name="from" required defaultValue={start} />
      </label>
      <label>
        To <input {...field} name="to" required defaultValue={end} />
      </label>
      {isReversed && (
        <span class="bad" role="alert">
          The end must be after the start.
        </span>
      )}
      <span class="quiet">Time zone: {timeZone()}</span>
      <button type="submit">Apply</button>
    </form>
  );
}

/** Return a time as the value of a `datetime-local` input, which is in the local time zone. */
function toInputValue(seconds: number): string {
  const date = new Date(seconds * 1000);
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}
