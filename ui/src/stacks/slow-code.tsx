import { useQuery } from "../api/query";
import type { SlowCode } from "../api/schemas";
import { Card } from "../components/card";
import { plural } from "../format";
import { link } from "../state/location";
import { range } from "../state/range";
import { StackRow } from "./stack-row";

/** The stacks of a service's latest slow spans that match a filter, if it samples stacks. */
export function SlowCodeCard({ service, filter }: { service: string; filter: string }) {
  const { data, error } = useQuery<SlowCode>("/api/v1/select/stacks", { ...range.value, service, q: filter });
  if (error?.status) return <p class="notice">Sampled stacks cannot be read: {error.detail}</p>;
  if (!data?.stacks.length) return null;
  const sample = <span class="quiet">Time in the latest {plural(data.spans, "slow span")}</span>;
  return (
    <Card title="Slow code" class="slow-code" actions={sample}>
      {data.stacks.map((stack, rank) => (
        <StackRow key={rank} stack={stack} totalNs={data.duration_ns} resource={stack.resource} isOpen={rank === 0}>
          <a href={link(`/traces/${stack.trace_id}`, { span: stack.span_id })}>Example trace</a>
        </StackRow>
      ))}
    </Card>
  );
}
