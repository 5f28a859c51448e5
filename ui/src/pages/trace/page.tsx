import "./trace.css";
import "./waterfall.css";

import { isCompleteTraceId } from "../../api/requests";
import { displayName } from "../../format";
import { useTitle } from "../../state/title";
import { link } from "../../state/location";
import { ErrorNotice, Loading } from "../../components/query-content";
import { LogsWithoutSpans } from "./log-views";
import { titleSpan } from "./trace";
import { useTrace } from "./trace-query";
import { TraceView } from "./trace-view";

export function TracePage({ id }: { id: string }) {
  const { trace, error, reload } = useTrace(id);
  const span = trace && titleSpan(trace);
  useTitle(span && `${displayName(trace?.services[span.service] ?? "")} ${displayName(span.name)}`);
  if (trace) return <TraceView id={id} trace={trace} reload={reload} />;
  if (!error) return <Loading>Loading the trace…</Loading>;
  return (
    <>
      <ErrorNotice error={error} />
      {error.status === 404 && (
        <p>
          The trace may not be stored yet, may have expired, or may have been dropped by sampling. If you copied the id
          by hand, check that it is complete. This page shows the trace as soon as it arrives.
        </p>
      )}
      <p class="tools">
        <button type="button" onClick={reload}>
          Try again
        </button>
        <a class="button" href={link("/traces", { q: error.status === 404 ? id : "" })}>
          Find traces{error.status === 404 && " that contain this value"}
        </a>
      </p>
      {error.status === 404 && isCompleteTraceId(id) && <LogsWithoutSpans id={id} />}
    </>
  );
}
