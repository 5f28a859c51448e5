import { useMemo, useState } from "preact/hooks";

import { AddPromqlToDashboard } from "../../components/add-to-dashboard";
import { Chart } from "../../components/chart";
import { stepCoverage } from "../../components/time-series";
import { displayName, formatDuration, formatTime } from "../../format";
import { selectTimeRange } from "../../state/range";
import { formatUptime } from "./text";
import { Timeline, worstStates } from "./timeline";
import type { CheckDetails } from "./types";

/** States, durations and phases in the time range. */
export function CheckHistory({ details }: { details: CheckDetails }) {
  const { times: starts, step_ns, history, uptime, series } = details;
  const [location, setLocation] = useState("");
  const times = useMemo(() => starts.map((time) => Number(time) / 1e9), [starts]);
  const withPhases = series.filter(({ phases_ns }) => Object.keys(phases_ns).length);
  const selected = withPhases.find((line) => line.location === location) ?? withPhases[0];
  const chart = { times, coverage: stepCoverage(times, step_ns), format: formatDuration, onSelect: selectTimeRange };
  const { name } = details.check;
  const ofCheck = `check_name=${JSON.stringify(name)}`;
  const durations = `avg by (check_location) (probe_duration_seconds{${ofCheck}})`;
  const phases = `avg by (phase) (probe_http_duration_seconds{${ofCheck}, check_location=${JSON.stringify(selected?.location)}})`;
  const [from = "0", last = "0"] = [starts[0], starts.at(-1)];
  return (
    <>
      <h3>History</h3>
      <Timeline states={worstStates(history)} from={from} step_ns={step_ns} />
      <p class="timeline-axis quiet">
        <span>{formatTime(from)}</span>
        {uptime !== null && <strong>{formatUptime(uptime)} uptime</strong>}
        <span>{formatTime(String(BigInt(last) + BigInt(step_ns)))}</span>
      </p>
      {series.length > 0 && (
        <Chart
          title="Duration by location"
          series={series.map((line) => ({ name: displayName(line.location), values: line.duration_ns }))}
          actions={<AddPromqlToDashboard title={`Duration of ${name}`} unit="s" queries={{ "": durations }} />}
          {...chart}
        />
      )}
      {selected && (
        <Chart
          title={`Phases from ${displayName(selected.location)}`}
          series={Object.entries(selected.phases_ns).map(([name, values]) => ({ name, values }))}
          actions={<AddPromqlToDashboard title={`Phases of ${name}`} unit="s" queries={{ "": phases }} />}
          {...chart}
        />
      )}
      {withPhases.length > 1 && (
        <p>
          <label>
            Show phases from{" "}
            <select value={selected?.location} onChange={(event) => setLocation(event.currentTarget.value)}>
              {withPhases.map((line) => (
                <option key={line.location}>{line.location}</option>
              ))}
            </select>
          </label>
        </p>
      )}
    </>
  );
}
