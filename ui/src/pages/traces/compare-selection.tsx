import type { TraceSummary } from "../../api/types";
import { displayName, formatTime } from "../../format";
import { link } from "../../state/location";

/** The ids of at most two traces to compare, the last selected one at the end. */
export type TraceIds = readonly string[];

interface SelectionProps {
  selected: TraceIds;
  setSelected: (ids: TraceIds) => void;
}

/** A checkbox that selects a trace. Selecting a third one deselects the first. */
export function CompareCheckbox({
  trace: { trace_id, root_service, root_operation, start },
  selected,
  setSelected,
}: SelectionProps & { trace: TraceSummary }) {
  const isSelected = selected.includes(trace_id);
  return (
    <input
      type="checkbox"
      aria-label={`Compare ${displayName(root_service)} ${displayName(root_operation)} of ${formatTime(start)}`}
      title="Compare"
      checked={isSelected}
      onChange={() =>
        setSelected(isSelected ? selected.filter((id) => id !== trace_id) : [...selected, trace_id].slice(-2))
      }
    />
  );
}

/** Links to the comparison of the selected traces. */
export function CompareBar({ selected, setSelected }: SelectionProps) {
  const [first = "", second] = selected;
  return (
    <div class="compare-bar" role="status">
      {first && (
        <p class="tools card">
          {second ? (
            <a class="button main" href={link(`/traces/${first}`, { view: "compare", with: second })}>
              Compare traces
            </a>
          ) : (
            "Select another trace to compare"
          )}
          <button type="button" onClick={() => setSelected([])}>
            Clear selection
          </button>
        </p>
      )}
    </div>
  );
}
