import type { Status } from "../../api/types";
import { formatCount, formatTime } from "../../format";

/** The state of the receiver and its last error, for users whose data does not arrive. */
export function ReceiverStatus({ status: { ingest, receiving } }: { status: Status }) {
  if (ingest === null) {
    return <p class="notice">This process only serves queries. Send data to your collectors.</p>;
  }
  const { accepted = 0, duplicate = 0, ...rejectedByReason } = ingest.requests ?? {};
  const rejected = Object.values(rejectedByReason).reduce((sum, count) => sum + count, 0);
  const lastRejection = ingest.last_refusal;
  return (
    <section class="card receiver-status" aria-label="Receiver status">
      <h2>Receiver status</h2>
      <dl>
        <dt>Receiver</dt>
        <dd>{ingest.state}</dd>
        <dt>OTLP/HTTP</dt>
        <dd>{receiving.otlp_http}</dd>
        <dt>OTLP/gRPC</dt>
        <dd>{receiving.otlp_grpc}</dd>
        {ingest.requests && (
          <>
            <dt>Requests accepted</dt>
            <dd>{formatCount(accepted + duplicate)}</dd>
            <dt>Requests rejected</dt>
            <dd class={rejected ? "bad" : ""}>{formatCount(rejected)}</dd>
          </>
        )}
      </dl>
      {lastRejection && (
        <p class="notice problem">
          {formatTime(lastRejection.at)}, by {lastRejection.transport === "grpc" ? "OTLP/gRPC" : "OTLP/HTTP"}:{" "}
          {lastRejection.message}
        </p>
      )}
      {ingest.log?.trouble && <p class="notice problem">{ingest.log.trouble}</p>}
      {ingest.requests && accepted + duplicate + rejected === 0 && (
        <p class="notice">
          No requests yet. Check that your program is running, sends to this address, and flushes its spans before it
          exits. Inside a container, <code>127.0.0.1</code> is the container itself.
        </p>
      )}
    </section>
  );
}
