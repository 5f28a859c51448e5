import { useQuery } from "../../api/query";
import type { Comparison, PathDifference } from "../../api/schemas";
import { formatCount, formatDuration, formatPercent, shortenStatement } from "../../format";
import { QueryContent } from "../../components/query-content";
import { StepChanges } from "../../components/step-changes";
import { type Column, Table } from "../../components/table";
import { link, parameter, setParameters } from "../../state/location";
import { range } from "../../state/range";

/**
 * Shows in which operations a trace spent more or less time than the median of its operation, or than another trace.
 */
export function TraceComparison({ id }: { id: string }) {
  const baseline = parameter("with");
  const query = useQuery<Comparison>(
    "/api/v1/traces/compare",
    { ...range.value, trace: id, base: baseline },
    { refetchOnUpdate: false },
  );
  return (
    <>
      <form
        class="tools"
        onSubmit={(event) => {
          event.preventDefault();
          setParameters({ with: String(new FormData(event.currentTarget).get("with")).trim() });
        }}
      >
        <label class="field">
          Compared with{" "}
          <input
            name="with"
            value={baseline}
            placeholder="the median of its operation, or a trace id"
            title="A trace id has 32 hexadecimal digits. The first 8 are enough."
            size={42}
          />
        </label>
        <button type="submit">Compare</button>
        {baseline && (
          <button type="button" onClick={() => setParameters({ with: "" })}>
            Use the median
          </button>
        )}
      </form>
      <QueryContent query={query}>{(data) => <Differences data={data} baseline={baseline} />}</QueryContent>
    </>
  );
}

function Differences({ data, baseline }: { data: Comparison; baseline: string }) {
  const extraTime = data.duration_ns - data.base_duration_ns;
  const differences = data.differences.filter((difference) => difference.slower_ns !== 0);
  const maxDifference = Math.max(1, ...differences.map((difference) => Math.abs(difference.slower_ns)));
  return (
    <>
      <p>
        This trace took <strong>{formatDuration(data.duration_ns)}</strong>.{" "}
        {baseline ? (
          <a href={link(`/traces/${baseline}`)}>The other trace</a>
        ) : (
          `The median of ${formatCount(data.base_traces)} others`
        )}{" "}
        took <strong>{formatDuration(data.base_duration_ns)}</strong>, {formatDuration(Math.abs(extraTime))}{" "}
        {extraTime < 0 ? "more" : "less"}. Self time excludes the time in child spans.
      </p>
      <StepChanges changes={data.changes.filter(({ steps }) => steps.length > 0)} />
      <Table
        caption="Differences"
        columns={columns(maxDifference, baseline === "")}
        rows={differences}
        rowKey={(difference) => difference.path.join("\n")}
      />
    </>
  );
}

function columns(maxDifference: number, isTypical: boolean): readonly Column<PathDifference>[] {
  const presenceColumn: Column<PathDifference> = {
    title: "Found in others",
    cell: (difference) => formatPercent(difference.present),
    sortValue: (difference) => difference.present,
    width: 9,
    priority: 4,
  };
  return [
    {
      title: "Operation",
      cell: ({ path }) => <bdi title={path.join(" → ")}>{shortenStatement(path.at(-1) ?? "")}</bdi>,
      sortValue: ({ path }) => path.join("\n"),
      width: "auto",
    },
    {
      title: "Spans",
      cell: (difference) => `${formatCount(difference.trace.spans)} / ${formatCount(difference.base.spans)}`,
      priority: 3,
    },
    {
      title: "Errors",
      cell: (difference) => `${formatCount(difference.trace.errors)} / ${formatCount(difference.base.errors)}`,
      priority: 4,
    },
    ...(isTypical ? [presenceColumn] : []),
    {
      title: "Self time",
      cell: ({ trace }) => formatDuration(trace.spans ? trace.self_ns : null),
      sortValue: (difference) => difference.trace.self_ns,
      width: 9,
      priority: 2,
    },
    {
      title: isTypical ? "Median" : "Other trace",
      cell: ({ base }) => formatDuration(base.spans ? base.self_ns : null),
      sortValue: (difference) => difference.base.self_ns,
      priority: 2,
    },
    {
      title: "Difference",
      cell: ({ slower_ns }) => (
        <span class="share">
          <i class={slower_ns > 0 ? "more" : ""} style={{ width: `${(Math.abs(slower_ns) / maxDifference) * 100}%` }} />
          {slower_ns > 0 ? "+" : "−"}
          {formatDuration(Math.abs(slower_ns))}
        </span>
      ),
      sortValue: ({ slower_ns }) => Math.abs(slower_ns),
      width: 9.5,
    },
  ];
}
