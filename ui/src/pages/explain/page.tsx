import "./explain.css";

import { useRef, useState } from "preact/hooks";

import type { ApiError } from "../../api/client";
import { useLoad } from "../../api/query";
import type { Explanation } from "../../api/schemas";
import { InexactCallsNotice } from "../../components/inexact-calls-notice";
import { Placeholder } from "../../components/placeholder";
import { ErrorNotice, Loading } from "../../components/query-content";
import { WarningsNotice } from "../../components/warnings-notice";
import { parameter, parameterValues, setParameters } from "../../state/location";
import { isLive, range, searchesLatestChange } from "../../state/range";
import { Causes, Improvements } from "./causes";
import { Controls } from "./controls";
import { LatencyParts } from "./latency-parts";
import { Summary } from "./summary";
import { Timeline } from "./timeline";
import { Triggers } from "./triggers";

/** Parameters of the API that the page takes from its URL, besides the time range and the services. */
const OPTIONS = ["baseline_from", "baseline_to", "operation", "percentile", "limit", "onset"];

/** What changed between the selected time range and a baseline. It loads only on request, because that is expensive. */
export function ExplainPage() {
  const [run, setRun] = useState(0);
  const parameters = {
    ...(!searchesLatestChange.value && range.value),
    ...Object.fromEntries(OPTIONS.map((name) => [name, parameter(name)])),
    onset: isLive.value ? "auto" : parameter("onset"),
    service: parameterValues("service"),
  };
  const { data, error, isLoading } = useLoad(
    JSON.stringify([parameters, run]),
    (fetch) => fetch<Explanation>("/api/v1/explain", parameters),
    { refetchOnUpdate: false },
  );
  // The previous answer is hidden while the next one loads, because users would take its cause for the new one.
  const explanation = isLoading ? undefined : data;
  // The timeline stays, and keeps its place and its focus.
  const verdict = useRef<HTMLDivElement>(null);
  const minHeight = isLoading ? verdict.current?.offsetHeight : undefined;
  const placeholder = (
    <>
      <p class="quiet">Comparing the traces of this time range with the baseline…</p>
      <Placeholder width="70%" height={24} />
      <Placeholder width="40%" />
    </>
  );
  return (
    <>
      <Controls runAgain={() => setRun(run + 1)} />
      {error && <Failure error={error} />}
      <InexactCallsNotice answer={explanation} />
      <WarningsNotice answer={explanation} />
      <div aria-live="polite" ref={verdict}>
        {isLoading && (
          <div class="verdict card" style={{ minHeight: minHeight ? `${minHeight}px` : undefined }}>
            <Loading placeholder={placeholder} />
          </div>
        )}
        {explanation && <Summary explanation={explanation} hasSearched={parameters.onset !== ""} />}
      </div>
      {data && <Timeline explanation={data} />}
      {explanation && explanation.triggers.length > 0 && <Triggers explanation={explanation} />}
      {explanation && (
        <div class="explain-details">
          {explanation.causes.length > 0 && <Causes causes={explanation.causes} window={explanation.window} baseline={explanation.baseline} />}
          {explanation.latency && <LatencyParts latency={explanation.latency} mix={explanation.mix} />}
        </div>
      )}
      {explanation && explanation.improvements.length > 0 && (
        <Improvements improvements={explanation.improvements} window={explanation.window} baseline={explanation.baseline} />
      )}
    </>
  );
}

function Failure({ error }: { error: ApiError }) {
  const reset = () => setParameters(Object.fromEntries(OPTIONS.map((name) => [name, ""])));
  return (
    <div>
      <ErrorNotice error={error} />
      {error.status === 400 && OPTIONS.some(parameter) && (
        <button type="button" onClick={reset}>
          Use the default options
        </button>
      )}
    </div>
  );
}
