import { useQuery } from "../../api/query";
import { ERRORS_COLUMN, RATE_COLUMN, durationColumn } from "../../components/call-columns";
import { Card, Tile } from "../../components/card";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { ServiceLink } from "../../components/service-link";
import { type Column, Table } from "../../components/table";
import { formatCount, formatDuration, formatTimeOrDate } from "../../format";
import { PageActions } from "../../shell/slots";
import { link } from "../../state/location";
import { range } from "../../state/range";
import { QueueCharts } from "./queue-charts";
import { Behind, QueueState, describeBacklog } from "./text";
import type { Consumer, Participant, Producer, Queue, QueueOverTime } from "./types";

const PRODUCER_COLUMNS: readonly Column<Producer>[] = [
  {
    title: "Producer",
    cell: (producer) => <ParticipantLink participant={producer} />,
    sortValue: (producer) => producer.name,
    width: "auto",
  },
  RATE_COLUMN,
  ERRORS_COLUMN,
  { ...durationColumn<Producer>("Sending p95", (producer) => producer.latency_ns.p95), width: 9, priority: 2 },
];

const CONSUMER_COLUMNS: readonly Column<Consumer>[] = [
  {
    title: "Consumer",
    cell: (consumer) => (
      <>
        <ParticipantLink participant={consumer} />
        {consumer.behind_ns !== null && (
          <span class="second-line">
            <Behind ns={consumer.behind_ns} />
          </span>
        )}
      </>
    ),
    sortValue: (consumer) => consumer.name,
    width: "auto",
  },
  {
    title: "Last message",
    cell: (consumer) => formatTimeOrDate(consumer.last_seen),
    sortValue: (consumer) => Number(consumer.last_seen),
    width: 9,
    priority: 3,
  },
  durationColumn("Wait p95", (consumer) => consumer.wait_ns.p95),
  RATE_COLUMN,
  { ...ERRORS_COLUMN, priority: 2 },
  { ...durationColumn<Consumer>("Processing p95", (consumer) => consumer.latency_ns.p95), width: 9, priority: 3 },
];

/** The charts, consumers and producers of one queue. */
export function QueueView({ name }: { name: string }) {
  const query = useQuery<QueueOverTime>(`/api/v1/queues/${encodeURIComponent(name)}`, range.value);
  return (
    <QueryContent query={query}>
      {(data) => (
        <div class="stack">
          <Summary queue={data.queue} />
          <QueueCharts data={data} />
          <Participants title="Consumers" columns={CONSUMER_COLUMNS} rows={data.queue.consumers} />
          <Participants title="Producers" columns={PRODUCER_COLUMNS} rows={data.queue.producers} />
        </div>
      )}
    </QueryContent>
  );
}

function Summary({ queue }: { queue: Queue }) {
  const { q } = queue;
  const hasSpans = queue.producers.length + queue.consumers.length > 0;
  const { messages, metric, no_estimate } = queue.backlog;
  const total = (sides: readonly { calls: number }[]) => formatCount(sides.reduce((sum, { calls }) => sum + calls, 0));
  const traces = hasSpans && no_estimate !== "temporary" && { href: link("/traces", { q }), detail: "Show traces" };
  return (
    <div>
      <PageActions>
        {hasSpans && (
          <a class="button" href={link("/map", { service: queue.name })}>
            Service map
          </a>
        )}
      </PageActions>
      <p class="queue-state">
        <QueueState queue={queue} /> <span class="quiet">{describeBacklog(queue.backlog)}</span>
      </p>
      <div class="tiles">
        <Tile label="Backlog" value={messages === null ? "–" : `${metric ? "" : "≈ "}${formatCount(messages)}`} />
        <Tile label="Wait p95" value={formatDuration(queue.wait_ns.p95)} />
        <Tile label="Sent" value={total(queue.producers)} />
        <Tile label="Received" value={total(queue.consumers)} {...traces} />
      </div>
    </div>
  );
}

interface ParticipantsProps<Row> {
  title: string;
  columns: readonly Column<Row>[];
  rows: readonly Row[];
}

function Participants<Row extends Participant>({ title, columns, rows }: ParticipantsProps<Row>) {
  return (
    <Card title={title} isFlush={rows.length > 0}>
      {rows.length > 0 ? (
        <Table caption={title} columns={columns} rows={rows} rowKey={({ type, name }) => `${type} ${name}`} />
      ) : (
        <p class="notice">No {title.toLowerCase()} sent spans for this queue in this time range.</p>
      )}
    </Card>
  );
}

function ParticipantLink({ participant: { name, type } }: { participant: Participant }) {
  if (type === "service") return <ServiceLink name={name} />;
  return (
    <a href={link("/queues", { name })}>
      <Name value={name} /> <span class="quiet">(queue)</span>
    </a>
  );
}
