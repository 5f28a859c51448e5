import { useQuery } from "../../api/query";
import type { LatencyOverTime } from "../../api/types";
import { RedCharts } from "../../components/red-charts";
import { range } from "../../state/range";

/** Rate, errors and latency over time of some services. */
export function WorstCharts({ services }: { services: readonly string[] }) {
  // Sorted, so that a change of their ranks loads nothing.
  const parameters = { ...range.value, group_by: "service", services: services.toSorted(), spans: "entry" };
  const query = useQuery<LatencyOverTime>("/api/v1/latency", parameters);
  return <RedCharts query={query} selection={{ group_by: "service" }} />;
}
