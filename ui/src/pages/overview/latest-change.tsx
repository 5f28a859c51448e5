import { useQuery } from "../../api/query";
import type { Explanation } from "../../api/schemas";
import { Age } from "../../components/age";
import { Names } from "../../components/name";
import { displayName, formatTime } from "../../format";
import { link } from "../../state/location";
import { isLive, liveRange, range } from "../../state/range";
import { SummaryLines } from "../explain/summary-lines";
import "../incidents/incidents.css";
import type { MarkedService } from "../services/marked-services";
import { hasMark } from "../services/marks";

const MAX_NAMES = 5;
/** An explanation reads spans, so it is loaded only while something has changed, and rarely. */
const PAUSE_MS = 120_000;

/** When some services became worse, and why. It stands in for an incident, which a change may not open. */
export function LatestChange({ services }: { services: readonly MarkedService[] }) {
  // Without a range, the last hour is searched.
  const parameters = { ...(liveRange.value !== "1h" && range.value), onset: "auto" };
  const { data, error, isLoading } = useQuery<Explanation>("/api/v1/explain", parameters, { minPauseMs: PAUSE_MS });
  const explanation = !isLoading && data?.causes.length ? data : undefined;
  const subject = explanation?.verdict === "likely" ? displayName(explanation.causes[0]!.service) : "Something";
  const onset = explanation?.onset;
  const status = isLoading ? "Looking for the start and the cause…" : error ? "The cause could not be loaded." : "No cause stands out.";
  const tone = services.some((row) => hasMark(row, "failing") || hasMark(row, "silent")) ? "bad" : "warning";
  return (
    <section class={`card incident-row tone-${tone}`} aria-label="Latest change">
      <div class="incident-text">
        <h2>
          <a href={link("/explain", liveRange.value === "1h" ? { range: "" } : { range: liveRange.value, onset: "auto" })}>
            <bdi>{subject}</bdi> changed{onset && ` at ${formatTime(onset)}`}
          </a>
        </h2>
        {explanation ? <SummaryLines lines={explanation.lines} near={explanation.window.from} /> : <p class="quiet">{status}</p>}
        <p class="incident-facts">
          {onset && isLive.value && (
            <>
              <Age since={onset} /> ·{" "}
            </>
          )}
          Affects <Names values={services.slice(0, MAX_NAMES).map(({ service }) => service)} />
          {services.length > MAX_NAMES && ` and ${services.length - MAX_NAMES} more`}
        </p>
      </div>
    </section>
  );
}
