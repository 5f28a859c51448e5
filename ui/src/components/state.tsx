/** States of checks, hosts, databases and queues. Each has a word and a symbol, which colour only emphasizes. */
import { formatCount } from "../format";
import { parameter, setParameters } from "../state/location";
import { Icon } from "./icon";
import "./state.css";

export type Tone = "good" | "warning" | "bad" | "unknown" | "paused";

const TONES: Readonly<Record<string, Tone>> = {
  up: "good",
  healthy: "good",
  reachable: "good",
  running: "good",
  ready: "good",
  ok: "good",
  synchronized: "good",
  slower: "warning",
  delayed: "warning",
  behind: "warning",
  growing: "warning",
  warning: "warning",
  partial: "warning",
  degraded: "warning",
  not_reporting: "warning",
  not_ready: "warning",
  pending: "warning",
  failed: "bad",
  failing: "bad",
  silent: "bad",
  stalled: "bad",
  down: "bad",
  unhealthy: "bad",
  critical: "bad",
  unreachable: "bad",
  paused: "paused",
  suspended: "paused",
  stopping: "paused",
  stopped: "paused",
  succeeded: "paused",
  gone: "paused",
};

export const stateTone = (state: string): Tone => TONES[state] ?? "unknown";
export const stateText = (state: string): string => state.replace("_", " ");

export function StateIcon({ state }: { state: string }) {
  const tone = stateTone(state);
  return (
    <span class={`state-icon tone-${tone}`}>
      <Icon name={tone === "bad" ? "close" : tone} />
    </span>
  );
}

export function StateLabel({ state, text = stateText(state) }: { state: string; text?: string }) {
  return (
    <span class={`state-label tone-${stateTone(state)}`}>
      <StateIcon state={state} />
      {text}
    </span>
  );
}

/** Buttons with the number of items in each state. They set the query parameter `state`. */
export function StateFilter({ counts }: { counts: Readonly<Record<string, number>> }) {
  const selected = parameter("state");
  const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
  return (
    <div class="state-filter" role="group" aria-label="State">
      <button type="button" aria-pressed={!selected} onClick={() => setParameters({ state: "" })}>
        All <strong>{total.toLocaleString()}</strong>
      </button>
      {Object.entries(counts)
        .filter(([state, count]) => count > 0 || state === selected)
        .map(([state, count]) => (
          <button
            key={state}
            type="button"
            aria-pressed={state === selected}
            onClick={() => setParameters({ state: state === selected ? "" : state })}
          >
            <StateIcon state={state} /> <strong>{count.toLocaleString()}</strong> {stateText(state)}
          </button>
        ))}
    </div>
  );
}

/** The states that occur with their numbers, as in "1 down, 7 up". */
export function StateCounts({ counts }: { counts: Readonly<Record<string, number>> }) {
  const texts = Object.entries(counts).flatMap(([state, count]) =>
    count ? `${formatCount(count)} ${stateText(state)}` : [],
  );
  return <>{texts.join(", ") || "none"}</>;
}
