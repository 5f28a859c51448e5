import { useState } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { Metric, Metrics, MetricSeries } from "../../api/types";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { finiteOrNull } from "../../components/time-series";
import { Sparkline } from "../../components/sparkline";
import { link } from "../../state/location";
import type { Span, Trace } from "./trace";

const MARGIN_NS = 900_000_000_000n;
const MAX_METRICS = 12;

/** Metrics of a span's service from 15 minutes before to 15 minutes after the span. Loaded when opened. */
export function RelatedMetrics({ trace, span }: { trace: Trace; span: Span }) {
  const [isOpen, setOpen] = useState(false);
  const service = trace.services[span.service] ?? "";
  const start = trace.start + BigInt(Math.floor(span.start));
  const range = {
    from: String(start - MARGIN_NS),
    to: String(start + BigInt(Math.ceil(span.end - span.start)) + MARGIN_NS),
  };
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        Metrics of <Name value={service} />
      </summary>
      {isOpen && <MetricList service={service} range={range} />}
    </details>
  );
}

interface ServiceRange {
  service: string;
  range: { from: string; to: string };
}

function MetricList({ service, range }: ServiceRange) {
  const query = useQuery<Metrics>("/api/v1/metrics", { ...range, service, limit: MAX_METRICS });
  return (
    <QueryContent query={query}>
      {({ metrics, total }) => (
        <>
          {total === 0 && <p class="quiet">No metrics within 15 minutes of this span.</p>}
          <ul class="related">
            {metrics.map((metric) => (
              <MetricLine key={`${metric.name} ${metric.type}`} metric={metric} service={service} range={range} />
            ))}
          </ul>
          {total > MAX_METRICS && <a href={link("/metric", { ...range, range: "" })}>All {total}</a>}
        </>
      )}
    </QueryContent>
  );
}

function MetricLine({ metric: { name, type, unit }, service, range }: ServiceRange & { metric: Metric }) {
  const q = `service = ${JSON.stringify(service)}`;
  const { data } = useQuery<MetricSeries>("/api/v1/metrics/query_range", {
    ...range,
    metric: name,
    type,
    unit,
    q,
    max_points: 40,
  });
  const points = data?.series[0]?.points ?? [];
  // The newest steps have no value until the next export.
  const reported = points.slice(0, points.findLastIndex((point) => point.value !== null) + 1);
  const values = reported.map((point) => finiteOrNull(point.value) ?? 0);
  return (
    <li>
      <a href={link("/metric", { ...range, range: "", name, q })}>
        <Name value={name} />
      </a>
      {values.length > 1 && <Sparkline values={values} />}
    </li>
  );
}
