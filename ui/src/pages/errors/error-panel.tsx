import { useMemo } from "preact/hooks";

import { useQuery } from "../../api/query";
import { useReleases } from "../../api/releases";
import type { ErrorGroup } from "../../api/schemas";
import type { Traces } from "../../api/types";
import { formatCount, formatDuration, formatTime } from "../../format";
import { Chart } from "../../components/chart";
import { range, selectTimeRange } from "../../state/range";
import { Name, Names } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { ServiceLink } from "../../components/service-link";
import { SidePanel } from "../../components/side-panel";
import type { TimeBounds } from "../../components/time-series";
import { link, setParameters } from "../../state/location";
import { countPerStep } from "./error-groups";
import { type FirstSeenById, FirstSeenTime } from "./first-seen";

interface Props {
  group: ErrorGroup;
  step_ns: number;
  bounds: TimeBounds;
  firstSeenById: FirstSeenById;
}

/** Details of the selected error. */
export function ErrorPanel({ group, ...details }: Omit<Props, "group"> & { group: ErrorGroup | undefined }) {
  return (
    <SidePanel label="Selected error" close={() => setParameters({ chosen: "" })}>
      {group ? (
        <ErrorDetails group={group} {...details} />
      ) : (
        <p class="notice">This error did not occur in this time range.</p>
      )}
    </SidePanel>
  );
}

function ErrorDetails({ group, step_ns, bounds, firstSeenById }: Props) {
  const { times, coverage, values } = useMemo(() => countPerStep(group, step_ns, bounds), [group, step_ns, bounds]);
  const { releases } = useReleases([group.service]);
  const service = `service = ${JSON.stringify(group.service)}`;
  const operations = `operation in (${group.operations.map((operation) => JSON.stringify(operation)).join(", ")})`;
  return (
    <>
      <h2>{group.type || "Exception"}</h2>
      {group.example && <p>{group.example}</p>}
      {group.frames.length > 0 && <pre tabIndex={0}>{group.frames.join("\n")}</pre>}
      <Chart
        title="Exceptions"
        format={formatCount}
        times={times}
        coverage={coverage}
        releases={releases}
        series={[{ name: "exceptions", values }]}
        onSelect={selectTimeRange}
      />
      <dl>
        <dt>Service</dt>
        <dd>
          <ServiceLink name={group.service} />
        </dd>
        <dt>Versions</dt>
        <dd>{group.versions.join(", ") || "unknown"}</dd>
        <dt>Operations</dt>
        <dd>
          <Names values={group.operations} />
        </dd>
        <dt>First seen</dt>
        <dd>
          <FirstSeenTime group={group} firstSeenById={firstSeenById} />
        </dd>
        <dt>Last seen</dt>
        <dd>{formatTime(group.last_seen)}</dd>
      </dl>
      <h3>Latest traces</h3>
      <LatestTraces ids={group.traces} />
      <a href={link("/traces", { q: `${service} and ${operations} and status = error` })}>
        All failed traces of these operations
      </a>
    </>
  );
}

function LatestTraces({ ids }: { ids: readonly string[] }) {
  const q = `trace_id in (${ids.map((id) => JSON.stringify(id)).join(", ")})`;
  const query = useQuery<Traces>("/api/v1/traces", { ...range.value, q }, { refetchOnUpdate: false });
  return (
    <QueryContent query={query}>
      {({ traces }) => (
        <ul class="samples">
          {traces.map((trace) => (
            <li key={trace.trace_id}>
              <a href={link(`/traces/${trace.trace_id}`)}>
                <strong>
                  <Name value={trace.root_service} />
                </strong>{" "}
                <Name value={trace.root_operation} />
              </a>{" "}
              <span class="quiet">
                {formatTime(trace.start)}, {formatDuration(trace.duration_ns)}
              </span>
            </li>
          ))}
        </ul>
      )}
    </QueryContent>
  );
}
