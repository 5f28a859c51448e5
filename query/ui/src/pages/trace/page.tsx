import "./trace.css";

import { link } from "../../state/location";
import { ErrorNotice, Loading } from "../../components/query-content";
import { useTrace } from "./trace-query";
import { TraceView } from "./trace-view";

export function TracePage({ id }: { id: string }) {
  const { trace, error, reload } = useTrace(id);
  if (trace) return <TraceView key={trace.spans.length} id={id} trace={trace} reload={reload} />;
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
        <a class="button" href={link("/traces")}>
          Find traces
        </a>
      </p>
    </>
  );
}
