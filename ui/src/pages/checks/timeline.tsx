import { stateTone } from "../../components/state";
import { formatUnixTime } from "../../format";
import type { CheckDetails, State } from "./types";

const HEIGHT = 20;
/** Worse states have higher bars, so that they differ without their colours. */
const BARS = [
  ["down", 20],
  ["partial", 16],
  ["up", 11],
  ["unknown", 6],
  ["paused", 6],
  [null, 2],
] as const;

interface Props {
  states: readonly (State | null)[];
  /** The start of the first step. */
  from: string;
  step_ns: number;
}

/** A bar for the state in each step of time. */
export function Timeline({ states, from, step_ns }: Props) {
  const steps = (state: State | null) => states.flatMap((other, index) => (other === state ? index : []));
  const bars = BARS.map(([state, height]) => ({ state, height, indices: steps(state) })).filter(
    ({ indices }) => indices.length,
  );
  const summary = bars.map(({ state, indices }) => `${indices.length} ${state ?? "without data"}`).join(", ");
  const describeStep = ({ currentTarget, offsetX }: PointerEvent & { currentTarget: HTMLElement }) => {
    const index = Math.floor((offsetX / currentTarget.clientWidth) * states.length);
    const [start, end] = [index, index + 1].map((step) => formatUnixTime((Number(from) + step * step_ns) / 1e9));
    currentTarget.title = `${start} to ${end}: ${states[index] ?? "no data"}`;
  };
  return (
    <div class="timeline" role="img" aria-label={`${states.length} periods: ${summary}`} onPointerMove={describeStep}>
      <svg viewBox={`0 0 ${states.length} ${HEIGHT}`} preserveAspectRatio="none">
        {bars.map(({ state, height, indices }) => (
          <path
            key={state}
            class={`tone-${stateTone(state ?? "")}`}
            d={indices.map((index) => `M${index} ${HEIGHT}v-${height}h.75v${height}z`).join("")}
          />
        ))}
      </svg>
    </div>
  );
}

/** Return the worst known state in each step. */
export function worstStates(history: CheckDetails["history"]): (State | null)[] {
  const order = ["down", "partial", "up", "unknown"] as const;
  return history.up.map((_, index) => order.find((state) => history[state][index]) ?? null);
}
