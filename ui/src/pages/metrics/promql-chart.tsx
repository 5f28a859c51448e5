import { useLoad } from "../../api/query";
import { Chart } from "../../components/chart";
import { promqlPanel } from "../../components/chart-menu";
import { QueryContent } from "../../components/query-content";
import { formatCount } from "../../format";
import { range, selectTimeRange } from "../../state/range";
import { queryRange } from "../dashboards/panels/promql";

/** The chart of a PromQL expression, to which evidence links. */
export function PromqlChart({ expr }: { expr: string }) {
  const key = JSON.stringify([expr, range.value]);
  const query = useLoad(key, (fetch) => queryRange([{ expr, legend: "" }], new Map(), fetch));
  const panel = promqlPanel("", "", { "": expr });
  return (
    <section class="promql-chart">
      <p class="quiet">
        <code>{expr}</code>
      </p>
      <QueryContent query={query}>
        {(result) => <Chart title="Query" format={formatCount} {...result} onSelect={selectTimeRange} panel={panel} />}
      </QueryContent>
    </section>
  );
}
