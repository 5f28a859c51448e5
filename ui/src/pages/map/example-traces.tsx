import { useQuery } from "../../api/query";
import type { MapEdge, Traces } from "../../api/types";
import { Badge } from "../../components/badge";
import { Placeholder } from "../../components/placeholder";
import { formatDuration, formatTime } from "../../format";
import { link } from "../../state/location";
import { rangeBounds, timeRangeParameters } from "../../state/range";
import { TraceName } from "../traces/trace-name";
import { mainLatency } from "./descriptions";

const HOUR = 3600;

interface Props {
  edges: readonly MapEdge[];
  /** The search for all traces, if there is one. */
  q: string | undefined;
}

/** A failed, the slowest and a typical trace of some edges. The map contains their ids. */
export function ExampleTraces({ edges, q }: Props) {
  const examples = chooseExamples(edges);
  const ids = [...examples.keys()].sort().map((id) => `"${id}"`);
  // The map extends its range to whole minutes or hours, so an example can lie outside the selected one.
  const [start, end] = rangeBounds();
  const { from, to } = timeRangeParameters(Math.floor(start / HOUR) * HOUR, Math.ceil(end / HOUR) * HOUR);
  const parameters = { from, to, q: `trace_id in (${ids.join(", ")})`, entry: "true" };
  const { data, isLoading } = useQuery<Traces>(ids.length ? "/api/v1/traces" : "", parameters, { refetchOnUpdate: false });
  const unnamed = isLoading ? <Placeholder width="70%" /> : <span class="quiet">Details are not available</span>;
  if (!ids.length) return null;
  return (
    <section class="example-traces" aria-label="Traces">
      <header>
        <h3>Traces</h3>
        {q && <a href={link("/traces", { q })}>All traces</a>}
      </header>
      {[...examples].map(([id, kind]) => {
        const trace = data?.traces.find((candidate) => candidate.trace_id === id);
        return (
          <a key={id} href={link(`/traces/${id}`)}>
            <Badge tone={kind === "failed" ? "bad" : undefined}>{kind}</Badge>
            <span class="example-name">{trace ? <TraceName trace={trace} /> : unnamed}</span>
            <span class="quiet">{trace && formatTime(trace.start)}</span>
            <span class={trace?.errors ? "bad" : ""}>{trace && formatDuration(trace.duration_ns)}</span>
          </a>
        );
      })}
    </section>
  );
}

/** Return what each trace is an example of, by its id. An edge lists a trace only once, even if it is two examples. */
function chooseExamples(edges: readonly MapEdge[]): Map<string, string> {
  const greatest = (value: (edge: MapEdge) => number) => edges.toSorted((a, b) => value(b) - value(a))[0];
  const [failing, busiest] = [greatest((edge) => edge.errors), greatest((edge) => edge.calls)];
  const isAmbiguous = busiest && busiest.errors > 0 && busiest.exemplars.length === 2;
  const examples = [
    [failing?.exemplars[2], "failed"],
    [busiest?.exemplars[1], isAmbiguous ? "example" : "typical"],
    [greatest((edge) => edge[mainLatency(edge)].max ?? 0)?.exemplars[0], "slowest"],
  ] as const;
  return new Map(examples.flatMap(([id, kind]) => (id ? [[id, kind]] : [])));
}
