import type { RequestChange, StepChange } from "../api/schemas";
import { displayName, formatDuration, shortenStatement } from "../format";
import { link } from "../state/location";
import { Badge } from "./badge";
import { Name } from "./name";
import { type Column, Table } from "./table";
import "./steps.css";

const WORSE: readonly StepChange["type"][] = ["added", "more", "slower", "failing"];

const COLUMNS: readonly Column<StepChange>[] = [
  { title: "Step", cell: (step) => <StepText {...step} />, width: "auto" },
  {
    title: "Change",
    cell: ({ type, note }) => <Badge tone={WORSE.includes(type) ? "bad" : "unknown"}>{note}</Badge>,
    width: 14,
  },
  {
    title: "Calls",
    cell: ({ before, after }) => (before === after ? after : `${before} → ${after}`),
    width: 8,
    priority: 2,
  },
  {
    title: "Time",
    cell: ({ added_ns }) => `${added_ns < 0 ? "−" : "+"}${formatDuration(Math.abs(added_ns))}`,
    priority: 3,
  },
];

/** A statement or route with its target, and the text that it replaces. */
export function StepText({ text, target, previous }: { text: string; target: string; previous?: string | null }) {
  const details = [target, previous && `was ${shortenStatement(previous)}`].filter(Boolean).join(", ");
  return (
    <span class="step">
      <code title={displayName(text)}>{displayName(shortenStatement(text))}</code>
      {details && <bdi class="quiet">{displayName(details)}</bdi>}
    </span>
  );
}

/** The requests whose steps differ between two sets of traces. */
export function StepChanges({ changes }: { changes: readonly RequestChange[] }) {
  return changes.map(({ service, request, text, steps, example, baseline_example }) => (
    <div class="step-changes" key={`${service}\n${request}`}>
      <p>
        <strong>
          <Name value={request} />
        </strong>{" "}
        in <Name value={service} />: <bdi>{displayName(text)}</bdi>.{" "}
        {example && <a href={link(`/traces/${example}`)}>Example</a>}{" "}
        {example && baseline_example && (
          <a href={link(`/traces/${example}`, { view: "compare", with: baseline_example })}>(compare)</a>
        )}
      </p>
      {steps.length > 0 && (
        <Table
          caption={`Steps of ${displayName(request)}`}
          columns={COLUMNS}
          rows={steps}
          rowKey={(step) => `${step.type}\n${step.target}\n${step.text}`}
        />
      )}
    </div>
  ));
}
