import { useQuery } from "../../api/query";
import { servicesRequest } from "../../api/requests";
import type { Operations, Services } from "../../api/types";
import { useDismissible } from "../../components/dismiss";
import { Switch } from "../../components/inputs";
import { ParameterSelect } from "../../components/parameter-select";
import { Popover } from "../../components/popover";
import { CustomRange } from "../../components/range-picker";
import { formatTime } from "../../format";
import { PageActions } from "../../shell/slots";
import { parseInstant } from "../../state/instant";
import { parameter, parameterValues, setParameters } from "../../state/location";
import { range, rangeBounds, rangeSeconds, timeRangeParameters } from "../../state/range";
import { MultiSelect } from "../dashboards/multi-select";
import { ALL } from "../dashboards/variables";

const ONCE = { refetchOnUpdate: false };
const PERCENTILES = ["", "95", "99"];
const DEFAULT_BASELINE = "The hour before";
const [MINUTE, HOUR, DAY] = [60, 3600, 86_400];

/** The requests to explain, their baseline and the measure of latency. The header has the time range. */
export function Controls({ runAgain }: { runAgain: () => void }) {
  const percentile = parameter("percentile");
  return (
    <div class="tools explain-controls">
      <BaselinePicker />
      <RequestSelects />
      <div class="choice" role="group" aria-label="Latency">
        {[...new Set([...PERCENTILES, percentile])].map((value) => (
          <button
            key={value}
            type="button"
            aria-pressed={value === percentile}
            onClick={() => setParameters({ percentile: value })}
          >
            {value ? `p${value}` : "Mean"}
          </button>
        ))}
      </div>
      <label class="tools">
        <Switch label="Scores" value={parameter("scores") !== ""} set={(isOn) => setParameters({ scores: isOn ? "1" : "" }, { replace: true })} />
        Scores
      </label>
      <PageActions>
        <button type="button" onClick={runAgain}>
          Analyze again
        </button>
      </PageActions>
    </div>
  );
}

function RequestSelects() {
  const selected = parameterValues("service");
  const services = useQuery<Services>(...servicesRequest(), ONCE).data?.services ?? [];
  const path = selected.length === 1 ? `/api/v1/services/${encodeURIComponent(selected[0]!)}/operations` : "";
  const { data, isLoading } = useQuery<Operations>(path, range.value, ONCE);
  const operations = path && !isLoading ? (data?.operations ?? []) : [];
  return (
    <>
      <MultiSelect
        label="Service"
        options={[ALL, ...services.map(({ service }) => service).sort()]}
        selected={selected.length ? selected : [ALL]}
        select={(values) => setParameters({ service: values.filter((value) => value !== ALL), operation: "" })}
      />
      <ParameterSelect
        label="Operation"
        name="operation"
        values={[...new Set(operations.map(({ operation }) => operation))].sort()}
      />
    </>
  );
}

/** A menu for the baseline. Its choices become fixed times, so that a shared link compares the same traces. */
function BaselinePicker() {
  const { ref, isOpen, toggle, close } = useDismissible();
  const texts = [parameter("baseline_from"), parameter("baseline_to")];
  const [from, to] = texts.map((text) => (text ? parseInstant(text, Date.now()) : undefined));
  const isValid = from !== undefined && to !== undefined;
  const custom = isValid ? `${formatTime(String(from))} – ${formatTime(String(to))}` : "Invalid range";
  const title = texts.some(Boolean) ? custom : DEFAULT_BASELINE;
  const apply = (baseline_from: string, baseline_to: string) => {
    setParameters({ baseline_from, baseline_to });
    close();
  };
  const select = (start: number, end: number) => {
    const { from, to } = timeRangeParameters(start, end);
    apply(from, to);
  };
  const [start] = rangeBounds();
  const seconds = rangeSeconds.value;
  const offsets = { "The previous period": seconds, "A day earlier": DAY, "A week earlier": 7 * DAY };
  const selectEarlier = (offset: number) => {
    const end = Math.floor(rangeBounds()[1] - offset); // rounding up could overlap the window
    select(end - seconds, end);
  };
  return (
    <div class="baseline-picker" ref={ref}>
      Baseline
      <button type="button" aria-label={`Baseline: ${title}`} aria-expanded={isOpen} onClick={toggle}>
        {title}
      </button>
      {isOpen && (
        <Popover class="range-menu" align="start">
          <div class="menu-items">
            <button type="button" aria-pressed={!texts.some(Boolean)} onClick={() => apply("", "")}>
              {DEFAULT_BASELINE}
            </button>
            {Object.entries(offsets)
              .filter(([, offset]) => offset >= seconds)
              .map(([name, offset]) => (
                <button key={name} type="button" onClick={() => selectEarlier(offset)}>
                  {name}
                </button>
              ))}
          </div>
          <CustomRange
            bounds={isValid ? [Number(from) / 1e9, Number(to) / 1e9] : [start - HOUR - 5 * MINUTE, start - 5 * MINUTE]}
            onSelect={select}
          />
        </Popover>
      )}
    </div>
  );
}
