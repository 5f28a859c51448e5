import { useQuery } from "../../api/query";
import type { Traces } from "../../api/types";
import { formatTime, plural } from "../../format";
import { link } from "../../state/location";
import { LIVE_RANGES, isLive, liveRange, range, selectLiveRange } from "../../state/range";
import { isTraceFilter, splitConditions, tracePath } from "../../filter/conditions";

interface Props {
  filter: string;
  /** Hints of the service about the filter. */
  hints: readonly string[];
  /** When the latest data arrived, or null if there is none. */
  freshness: string | null;
}

/** Explains why no traces were found, and offers to change the search. */
export function NoTraces({ filter, hints, freshness }: Props) {
  const period = isLive.value ? `in the last ${liveRange.value}` : "in the selected time range";
  if (filter) {
    const conditions = splitConditions(filter);
    const path = tracePath(filter);
    const isSpanFilter = !isTraceFilter(filter);
    return (
      <div class="no-traces">
        <p>
          No trace {period} {isSpanFilter && "has a span that "}matches the filter.
          {conditions.length > 1 && isSpanFilter && " A single span must match all conditions."}
          {conditions.length > 1 && " Matches per condition:"}
        </p>
        {conditions.length > 1 && (
          <ul>
            {conditions.map((condition) => (
              <ConditionCount key={condition} condition={condition} />
            ))}
          </ul>
        )}
        {path && (
          <p>
            <a href={link(path)}>Look for a trace with this id at any time</a>
          </p>
        )}
        {hints.map((hint) => (
          <p key={hint}>Hint: {hint}.</p>
        ))}
        <LongerRanges />
      </div>
    );
  }
  return (
    <div class="no-traces">
      {freshness === null ? (
        <p>
          No traces have arrived yet. See <a href={link("/start")}>how to send some</a>.
        </p>
      ) : (
        <>
          <p>
            No traces {period}. The latest data arrived at {formatTime(freshness)}.
          </p>
          <LongerRanges />
        </>
      )}
    </div>
  );
}

function ConditionCount({ condition }: { condition: string }) {
  const { data, error } = useQuery<Traces>("/api/v1/traces", { ...range.value, q: condition, limit: 1 });
  return (
    <li>
      <a href={link("/traces", { q: condition })}>
        <code>{condition}</code>
      </a>{" "}
      {data
        ? `${data.total_exact ? "" : "at least "}${plural(data.total, "trace")}`
        : error
          ? "could not be counted"
          : "…"}
    </li>
  );
}

/** Buttons that repeat the search in a longer time range. */
function LongerRanges() {
  const ranges = LIVE_RANGES.slice(LIVE_RANGES.findIndex((option) => option === liveRange.value) + 1).slice(-3);
  if (ranges.length === 0) return null;
  return (
    <p class="tools">
      Search a longer range:
      {ranges.map((option) => (
        <button key={option} type="button" onClick={() => selectLiveRange(option)}>
          last {option}
        </button>
      ))}
    </p>
  );
}
