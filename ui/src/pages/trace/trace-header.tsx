import { useMemo, useState } from "preact/hooks";

import { formatDuration, formatTime, plural } from "../../format";
import { Name } from "../../components/name";
import { link, setParameters } from "../../state/location";
import { withTenant } from "../../state/tenant";
import { ServiceName } from "./service-name";
import { findSlowestSpan } from "./statistics";
import type { Trace } from "./trace";

export const VIEWS = { "": "Waterfall", flame: "Flame graph", statistics: "Statistics", compare: "Compare" } as const;

const LEVELS = [1, 2, 3, 4, 5, 6];

const MAX_SERVICES = 8;
const MINUTE_NS = 60_000_000_000n;

interface Props {
  id: string;
  trace: Trace;
  view: string;
  showsCriticalPath: boolean;
  openSpan: (index: number) => void;
  openNextError: () => void;
  copyLink: () => void;
  reload: () => void;
  /** Show this many levels of spans, or all for 0. */
  showLevels: (depth: number) => void;
}

/** The summary of a trace, and the controls of its page. */
export function TraceHeader({
  id,
  trace,
  view,
  showsCriticalPath,
  openSpan,
  openNextError,
  copyLink,
  reload,
  showLevels,
}: Props) {
  const root = trace.spans[trace.root];
  const slowestSpan = useMemo(() => findSlowestSpan(trace), [trace]);
  const hasClockSkew = useMemo(
    () => trace.spans.some((span) => Math.abs(span.clockSkew) > trace.duration / 100),
    [trace],
  );
  const [serviceLimit, setServiceLimit] = useState(MAX_SERVICES);
  if (!root) return null;
  return (
    <header class="trace-head">
      <h2>
        <ServiceName trace={trace} service={root.service} /> <Name value={root.name} />
      </h2>
      <p class="facts">
        <span>{formatTime(String(trace.start))}</span>
        <span>
          <strong>{formatDuration(trace.duration)}</strong>
          {hasClockSkew && " after correcting clock skew"}
        </span>
        <span>{plural(trace.spans.length, "span")}</span>
        {trace.errors > 0 ? (
          <button type="button" class="bad" title="Go to the next error (e)" onClick={openNextError}>
            {plural(trace.errors, "error")}
          </button>
        ) : (
          <span>no errors</span>
        )}
        {trace.spans.length > 1 && (
          <button
            type="button"
            title="Go to this span. Self time is the duration of a span without the time in its children."
            onClick={() => openSpan(slowestSpan.index)}
          >
            longest self time: {formatDuration(slowestSpan.selfTime)} in{" "}
            <Name value={trace.spans[slowestSpan.index]?.name ?? ""} />
          </button>
        )}
        {root.parentId && <span class="warning">The root span is missing</span>}
        <code>{id}</code>
      </p>
      <p class="services" aria-label="Services">
        {trace.services.slice(0, serviceLimit).map((name, service) => (
          <ServiceName key={name} trace={trace} service={service} />
        ))}
        {trace.services.length > serviceLimit && (
          <button type="button" class="plain quiet" onClick={() => setServiceLimit(Infinity)}>
            and {trace.services.length - serviceLimit} more
          </button>
        )}
      </p>
      <div class="tools">
        <div class="choice" role="group" aria-label="View">
          {Object.entries(VIEWS).map(([name, title]) => (
            <button key={name} type="button" aria-pressed={view === name} onClick={() => setParameters({ view: name })}>
              {title}
            </button>
          ))}
        </div>
        {view === "" && (
          <>
            <button
              type="button"
              class="separated"
              aria-pressed={showsCriticalPath}
              title="Highlight the spans that determined the duration (c)"
              onClick={() => setParameters({ critical: showsCriticalPath ? "" : "1" }, { replace: true })}
            >
              Critical path
            </button>
            <select aria-label="Levels" onChange={(event) => showLevels(Number(event.currentTarget.value))}>
              <option value="0">All levels</option>
              {LEVELS.map((depth) => (
                <option key={depth} value={depth}>
                  {plural(depth, "level")}
                </option>
              ))}
            </select>
          </>
        )}
        <a class="button separated" href={mapUrl(id, trace)} title="Show this trace on the service map">
          Map
        </a>
        <button type="button" title="Copy a link to this view (y)" onClick={copyLink}>
          Copy link
        </button>
        <a class="button" href={withTenant(`/api/v1/traces/${id}`)} download={`${id}.json`}>
          Download
        </a>
        <button type="button" title="Load spans that arrived since" onClick={reload}>
          Reload
        </button>
      </div>
    </header>
  );
}

/** Return the URL of the service map for this trace. */
function mapUrl(id: string, { start, duration }: Trace): string {
  const end = start + BigInt(Math.ceil(duration));
  const time = { range: "", from: String(start - MINUTE_NS), to: String(end + MINUTE_NS) };
  return link("/map", { ...time, q: `trace_id = "${id}"` });
}
