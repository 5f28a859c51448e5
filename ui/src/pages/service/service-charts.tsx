/** Request rate, errors and latency of a service, with marks for releases and the alerts that fired. */
import { useQuery } from "../../api/query";
import type { LatencyOverTime, Operation } from "../../api/types";
import { RedCharts } from "../../components/red-charts";
import { range } from "../../state/range";
import type { TimeMarks } from "./time-marks";

const MAX_CHARTED = 8;

interface Props {
  service: string;
  marks: TimeMarks;
}

export function ServiceCharts({ service, marks }: Props) {
  const query = useQuery<LatencyOverTime>("/api/v1/latency", { ...range.value, service });
  return <RedCharts query={query} selection={{ service, group_by: "" }} {...marks.forCharts} />;
}

/** A line for each of the worst requests. `operations` is undefined until they are known. */
export function OperationCharts({ service, operations, marks }: Props & { operations: readonly Operation[] | undefined }) {
  const entries = (operations ?? []).filter((row) => row.requests > 0 && row.role === "request");
  const names = [...new Set(entries.map(({ operation }) => operation))];
  const worst = names.length > MAX_CHARTED ? names.slice(0, MAX_CHARTED).sort() : [];
  const selection = { service, group_by: "operation", by: "request" } as const;
  const parameters = { ...range.value, ...selection, operations: worst };
  const query = useQuery<LatencyOverTime>(operations ? "/api/v1/latency" : "", parameters);
  const problems = entries.filter(({ marks }) => marks?.some((mark) => mark !== "new")).map(({ operation }) => operation);
  return (
    <>
      {worst.length > 0 && <h2>The {worst.length} worst requests</h2>}
      <RedCharts {...{ query, problems, selection }} {...marks.forCharts} />
    </>
  );
}
