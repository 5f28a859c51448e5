/** When the rules of a group would have fired in the selected time range. */
import { useState } from "preact/hooks";

import { Name } from "../../components/name";
import { plural, formatTime, formatUnixTime } from "../../format";
import { range, rangeBounds } from "../../state/range";
import { ActionError } from "./forms";
import { labelMatchers } from "./matchers";
import { useAction } from "./requests";
import { TruncationNotice } from "./text";
import type { Alert, Replay } from "./types";

type Bounds = readonly [from: number, to: number];
type ReplayState = ReturnType<typeof useReplay>;

export function useReplay(key: string) {
  const [action, run] = useAction<Replay>("POST", "/api/v1/alerts/replay");
  const [bounds, setBounds] = useState<Bounds>([0, 0]);
  const start = () => {
    if (action.isRunning) return;
    setBounds(rangeBounds());
    void run({ key, ...range.value });
  };
  return { ...action, bounds, start };
}

export function ReplayButton({ replay }: { replay: ReplayState }) {
  return (
    <button type="button" title="Evaluate these rules in the selected time range" onClick={replay.start}>
      When would it have fired?
    </button>
  );
}

export function ReplayResult({ replay: { isRunning, result, error, bounds } }: { replay: ReplayState }) {
  const fired = result?.alerts.filter((alert) => alert.fired) ?? [];
  const [from, to] = bounds.map(formatUnixTime);
  return (
    <div class="replay">
      <p role="status">
        {isRunning && "Evaluating…"}
        {result &&
          `From ${from} to ${to}: ${plural(fired.length, "alert")} and ` +
            `${plural(result.total_notifications, "notification")}.`}
      </p>
      <ActionError error={error ?? result?.errors.join("; ")} />
      {[...new Set(fired.map(({ name }) => name))].map((name) => (
        <Timeline key={name} name={name} alerts={fired.filter((alert) => alert.name === name)} bounds={bounds} />
      ))}
      {result && <TruncationNotice meta={result.meta} hint="Select a shorter time range." />}
    </div>
  );
}

/** The times at which the alerts of one rule fire, as bars that expand to a list. */
function Timeline({ name, alerts, bounds: [from, to] }: { name: string; alerts: readonly Alert[]; bounds: Bounds }) {
  const percent = (ns: string | null) =>
    (ns ? Math.max(0, Math.min(1, (Number(ns) / 1e9 - from) / (to - from))) : 1) * 100;
  return (
    <details>
      <summary>
        <Name value={name} /> <span class="quiet">{plural(alerts.length, "time")}</span>
        <span class="replay-bars">
          {alerts.map(({ severity, fired, ended }) => (
            <i
              class={`severity-${severity}`}
              style={{ left: `${percent(fired)}%`, width: `${percent(ended) - percent(fired)}%` }}
            />
          ))}
        </span>
      </summary>
      {alerts.map(({ fired, started, ended, labels: { alertname: _name, ...labels } }) => (
        <p>
          {formatTime(fired ?? started)} to {ended ? formatTime(ended) : "the end"} <code>{labelMatchers(labels)}</code>
        </p>
      ))}
    </details>
  );
}
