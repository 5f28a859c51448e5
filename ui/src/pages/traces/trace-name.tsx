import type { TraceSummary } from "../../api/types";
import { Name } from "../../components/name";
import { useIsArriving } from "../trace/arriving";
import { isMethodOnly } from "../trace/trace";

const FAILED_STATUS = /^(HTTP [45]|g?RPC (?!0$|OK$))/;

/** The request that a trace served, and its status code. A root that says more than "GET", such as a job, comes first. */
export function TraceName({ trace }: { trace: TraceSummary }) {
  const { root_service, root_operation, root_missing, entry } = trace;
  const isArriving = useIsArriving(root_missing || trace.arriving === true, Number(trace.start) + trace.duration_ns);
  const showsRoot = !entry || !(entry.is_root || root_missing || isMethodOnly(root_operation));
  return (
    <>
      <span class="trace-name">
        {showsRoot && <Operation service={root_service} name={root_operation} />}
        {showsRoot && entry && " → "}
        {entry && <Operation service={entry.service} name={entry.route} />}
      </span>{" "}
      {entry?.status_code && (
        <span class={FAILED_STATUS.test(entry.status_code) ? "bad" : "quiet"} title="Status code">
          {entry.status_code.replace("HTTP ", "")}
        </span>
      )}
      {(isArriving || root_missing) && <span class="quiet"> ({isArriving ? "still arriving" : "root span missing"})</span>}
    </>
  );
}

function Operation({ service, name }: { service: string; name: string }) {
  return (
    <>
      <span class="quiet">
        <Name value={service} />
      </span>{" "}
      <Name value={name} />
    </>
  );
}
