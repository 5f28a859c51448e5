import { useQuery } from "../api/query";
import type { RepeatedSteps as Answer, RepeatedStep } from "../api/schemas";
import { formatDuration, formatPercent, plural } from "../format";
import { link } from "../state/location";
import { range } from "../state/range";
import { Card } from "./card";
import { Name } from "./name";
import { ErrorNotice } from "./query-content";
import { StepText } from "./step-changes";
import { type Column, Table } from "./table";

const TITLE = "Repeated steps";

const COLUMNS: readonly Column<RepeatedStep>[] = [
  { title: "Step", cell: (step) => <StepText {...step} />, width: "auto" },
  {
    title: "Example request",
    cell: ({ service, request, example }) => (
      <span class="step">
        <a href={link(`/traces/${example}`)}>
          <Name value={request} />
        </a>
        <span class="quiet">
          <Name value={service} />
        </span>
      </span>
    ),
    width: "auto",
  },
  { title: "Calls", cell: ({ calls }) => calls, sortValue: ({ calls }) => calls, priority: 2 },
  { title: "Requests", cell: ({ share }) => formatPercent(share), sortValue: ({ share }) => share, priority: 4 },
  {
    title: "Total time",
    cell: ({ total_ns }) => formatDuration(total_ns),
    sortValue: ({ total_ns }) => total_ns,
    width: 7.5,
  },
  { title: "Since version", cell: (step) => <Origin {...step} />, width: 11, priority: 3 },
];

/** The statements and calls that the requests of a service, or of all, make in loops. Without any, it shows nothing. */
export function RepeatedSteps({ service = "" }: { service?: string }) {
  const { data, error } = useQuery<Answer>(
    "/api/v1/repeated-steps",
    { ...range.value, service },
    { minPauseMs: 60_000 },
  );
  if (error?.status) return <ErrorNotice error={error} />;
  if (!data?.steps.length) return null;
  const basis = `In ${data.is_sample ? "a sample of " : ""}${plural(data.requests, "request")}`;
  const rest = data.meta.truncated ? `; the first ${data.steps.length} of ${data.meta.total}` : "";
  return (
    <Card title={TITLE} actions={<small>{basis + rest}</small>} isFlush>
      <Table
        caption={TITLE}
        columns={COLUMNS}
        rows={data.steps}
        rowKey={(step) => [step.service, step.request, step.target, step.text].join("\n")}
      />
    </Card>
  );
}

function Origin({ version, previous_version }: RepeatedStep) {
  if (version === null) return <span class="quiet">no version</span>;
  return (
    <>
      <Name value={version} /> {previous_version === null && <span class="quiet">or earlier</span>}
    </>
  );
}
