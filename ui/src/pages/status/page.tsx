import type { ComponentChildren } from "preact";

import { useQuery } from "../../api/query";
import type { Replica, Status } from "../../api/types";
import { Card, Tile } from "../../components/card";
import { Placeholder, PlaceholderRows } from "../../components/placeholder";
import { QueryContent } from "../../components/query-content";
import { formatBytes, formatCount, formatDuration, formatTime, plural } from "../../format";
import { DamagedParts } from "./damaged-parts";
import { age, DiskUsage } from "./disk-usage";
import { Largest } from "./largest";
import "./status.css";

/** The state of the receiver and of the store. */
export function StatusPage() {
  const query = useQuery<Status>("/api/v1/status", {}, { refetchOnUpdate: true });
  return (
    <QueryContent query={query} placeholder={<StatusPlaceholder />}>
      {({ ingest, receiving, store, version }) => (
        <div class="stack">
          {store.damaged_parts && <DamagedParts parts={store.damaged_parts} />}
          {store.warnings?.map((warning) => (
            <p key={warning} class="notice caution" role="status">
              {warning}
            </p>
          ))}
          {store.spans !== null && (
            <div class="tiles">
              <Tile label="Stored spans" value={formatCount(store.spans)} />
              <Tile label="Stored traces" value={formatCount(store.traces ?? 0)} />
              <Tile label="Stored log records" value={formatCount(store.logs ?? 0)} />
              <Tile label="On disk" value={formatBytes(store.bytes_on_disk ?? 0)} />
              {store.cold_bytes !== null && <Tile label="In cold storage" value={formatBytes(store.cold_bytes)} />}
              <Tile label="Newest span's age" value={age(store.newest_span)} />
            </div>
          )}
          <div class="status-cards">
            <Card title="Receiving">
              {ingest ? (
                <Receiving {...{ ingest, receiving }} />
              ) : (
                <p class="notice">This process only serves queries. Collectors run separately.</p>
              )}
            </Card>
            <div class="stack">
              {store.data && <DiskUsage data={store.data} />}
              <Largest />
              <Card title="Storage">
                <Storage {...{ store, version }} />
              </Card>
            </div>
          </div>
        </div>
      )}
    </QueryContent>
  );
}

function StatusPlaceholder() {
  return (
    <div class="stack">
      <Placeholder height={84} />
      <div class="status-cards">
        <PlaceholderRows count={12} />
        <PlaceholderRows count={3} />
      </div>
    </div>
  );
}

function Receiving({ ingest, receiving }: { ingest: NonNullable<Status["ingest"]>; receiving: Status["receiving"] }) {
  return (
    <>
      <dl>
        <Fact name="State">{ingest.state}</Fact>
        <Fact name="OTLP/HTTP">{receiving.public_otlp_url || receiving.otlp_http}</Fact>
        <Fact name="OTLP/gRPC">{receiving.otlp_grpc}</Fact>
        <Fact name="Spans accepted">{formatCounts(ingest.spans.accepted)}</Fact>
        {ingest.spans.stored !== null && <Fact name="Spans stored">{formatCount(ingest.spans.stored)}</Fact>}
        <Fact name="Spans rejected">{formatCounts(ingest.spans.rejected)}</Fact>
        <Fact name="Metric points accepted">{formatCounts(ingest.points.accepted)}</Fact>
        <Fact name="Metric points rejected">{formatCounts(ingest.points.rejected)}</Fact>
        <Fact name="Log records accepted">{formatCounts(ingest.records.accepted)}</Fact>
        <Fact name="Log records rejected">{formatCounts(ingest.records.rejected)}</Fact>
        {ingest.requests && <Fact name="Requests">{formatCounts(ingest.requests)}</Fact>}
        {ingest.last_refusal && (
          <Fact name="Last rejection">
            {formatTime(ingest.last_refusal.at)}: {ingest.last_refusal.message}
          </Fact>
        )}
        {ingest.log && (
          <Fact name="Waiting to be stored">
            {formatBytes(ingest.log.bytes)}
            {ingest.log.segments > 0 && ` in ${plural(ingest.log.segments, "segment")}`}
          </Fact>
        )}
        {ingest.log?.trouble && <Fact name="Problem">{ingest.log.trouble}</Fact>}
        {ingest.quarantined !== null && <Fact name="Quarantined">{formatCount(ingest.quarantined)}</Fact>}
      </dl>
      <p class="quiet">
        <small>The counts include what Spanhouse records about itself in the tenant _spanhouse.</small>
      </p>
    </>
  );
}

function Storage({ store, version }: Pick<Status, "store" | "version">) {
  return (
    <dl>
      {store.spans === null ? (
        <Fact name="Totals">{store.problem ?? "only with a role for the tenant _spanhouse"}</Fact>
      ) : (
        <Fact name="Newest span">{store.newest_span ? formatTime(store.newest_span) : "none yet"}</Fact>
      )}
      {store.history_since && <Fact name="History">complete since {formatTime(store.history_since)}</Fact>}
      {store.data && <Fact name="Size limit">{store.max_data_size ? formatBytes(store.max_data_size) : "off"}</Fact>}
      {store.deleted_before && (
        <Fact name="Deleted by the limit">spans and logs before {formatTime(store.deleted_before)}</Fact>
      )}
      <Fact name="Spanhouse">{version}</Fact>
      <Fact name="ClickHouse">{store.engine}</Fact>
      {store.replicas?.map((server) => (
        <Fact key={`${server.shard}/${server.replica}`} name={`Shard ${server.shard}, ${server.replica}`}>
          {formatReplica(server)}
        </Fact>
      ))}
    </dl>
  );
}

function Fact({ name, children }: { name: string; children: ComponentChildren }) {
  return (
    <>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </>
  );
}

function formatReplica({ is_up, lag_seconds, readonly_tables }: Replica): string {
  const lag = lag_seconds ? `, ${formatDuration(lag_seconds * 1e9)} behind` : "";
  return is_up ? `up${lag}${readonly_tables ? ", read-only" : ""}` : "down";
}

/** Format the sum of counts, followed by the single ones if there are several. */
function formatCounts(counts: Record<string, number>): string {
  const entries = Object.entries(counts);
  const sum = formatCount(entries.reduce((total, [, count]) => total + count, 0));
  return entries.length > 1
    ? `${sum} (${entries.map(([name, count]) => `${name} ${formatCount(count)}`).join(", ")})`
    : sum;
}
