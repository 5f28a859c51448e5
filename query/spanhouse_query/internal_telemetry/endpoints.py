"""Endpoints for liveness, readiness, metrics and status."""

from collections.abc import Callable
from dataclasses import asdict, dataclass
from functools import partial
from importlib.metadata import version
from typing import Any, Literal

from anyio import to_thread
from prometheus_client import CollectorRegistry
from prometheus_client.exposition import choose_encoder
from pydantic import BaseModel, Field
from spanhouse_access.roles import Action
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage import SchemaError, StoreError, check_schema
from spanhouse_storage.cluster.health import find_shard_error
from spanhouse_storage.errors import PartUnreadable
from spanhouse_storage.retention.periods import RESTORED_DATA_STAYS
from spanhouse_storage.tenant import OWN_TENANT
from spanhouse_storage.usage import read_partitions, summarize_usage
from spanhouse_storage.versions import warning_for_version
from starlette.responses import Response

from spanhouse_query.alerts_source import AlertsSource
from spanhouse_query.http_api.admission import Audience
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import NoParameters
from spanhouse_query.http_api.problems import Problem
from spanhouse_query.store_access.damage import DamagedPart, describe_part
from spanhouse_query.store_access.reader import Reader


@dataclass(frozen=True, slots=True)
class Process:
    """The parts of this process that report their state. ingest: returns the status of the collector."""

    registry: CollectorRegistry
    ingest: Callable[[], dict[str, Any]] | None = None
    alerts: AlertsSource | None = None


class Alive(BaseModel):
    """Response of a successful probe."""

    status: Literal["ok"]


async def healthz(process: Process, context: RequestContext, parameters: NoParameters) -> Alive:
    return Alive(status="ok")


async def readyz(process: Process, context: RequestContext, parameters: NoParameters) -> Alive:
    """Check store, schema and receiver, without the clients for queries, which may be busy with slow ones."""
    try:
        await to_thread.run_sync(partial(check_schema, context.reader.store, checks_views=False))
    except SchemaError as error:
        raise Problem(503, "schema", "The store has another schema", str(error)) from error
    except StoreError as error:
        raise Problem(503, "store-unavailable", "The store is unavailable", str(error)) from error
    state = process.ingest().get("state", "ready") if process.ingest else "ready"
    if state != "ready":
        raise Problem(503, "not-receiving", "The receiver does not accept data", f"its state is {state!r}, not 'ready'")
    return Alive(status="ok")


async def metrics(process: Process, context: RequestContext, parameters: NoParameters) -> Response:
    encode, media_type = choose_encoder(context.accept)
    return Response(encode(process.registry), headers={"Content-Type": media_type})


class ReplicaStatus(BaseModel, from_attributes=True):
    """A ClickHouse server of a cluster. The numbers are null while it is down."""

    shard: str
    replica: str
    is_up: bool
    lag_seconds: int | None = Field(description="Age of the oldest insert that it has not fetched.")
    readonly_tables: int | None = Field(description="Tables that accept no inserts, usually because Keeper is lost.")


class DataUsage(BaseModel):
    """The disk space of one kind of data."""

    bytes: int = Field(description="Without `cold_bytes`.")
    cold_bytes: int = Field(description="What has moved to cold storage.")
    bytes_per_day: int | None = Field(
        description="What new data adds before old data is deleted, estimated from the last 24 hours, or from less if "
        "less is stored. Null for less than a minute."
    )
    oldest: str | None = Field(description="Time of the oldest data, nanoseconds since 1970; null if unknown.")


class StoreStatus(BaseModel):
    """Contents of the store, for all tenants together. Totals are null unless the client may read `_spanhouse`."""

    engine: str = Field(description="Version of ClickHouse.")
    schema_version: int
    spans: int | None = None
    traces: int | None = Field(
        default=None, description="Rows of the trace index. A trace has several rows until ClickHouse merges them."
    )
    logs: int | None = Field(default=None, description="Log records.")
    bytes_on_disk: int | None = Field(default=None, description="Without `cold_bytes`.")
    cold_bytes: int | None = Field(default=None, description="Size of the data in cold storage; null without it.")
    max_data_size: int | None = Field(default=None, description="The limit of `bytes_on_disk`; null without one.")
    deleted_before: str | None = Field(
        default=None,
        description="Set if `max_data_size` has shortened the retention: spans and logs before this time are deleted. "
        "Nanoseconds since 1970.",
    )
    data: dict[str, DataUsage] | None = Field(
        default=None,
        description="The parts of `bytes_on_disk`: `spans`, `logs`, `important` (traces that are kept for longer), "
        "`metrics`, `rollups` and `other` (settings, alerts and the audit log).",
    )
    newest_span: str | None = Field(
        default=None, description="Start of the latest span, nanoseconds since 1970; null without spans."
    )
    replicas: list[ReplicaStatus] | None = Field(
        default=None, description="The servers of a cluster; null without one, and for clients that get no totals."
    )
    problem: str | None = Field(
        default=None, description="Names a shard that is down, or a part that cannot be read. The totals are null then."
    )
    damaged_parts: list[DamagedPart] | None = Field(
        default=None, description="Null without any, and for clients that get no totals."
    )
    warnings: list[str] | None = Field(
        default=None,
        description="Sentences about the version of ClickHouse and about restored data, each with its remedy. "
        "Null without any, and for clients that get no totals.",
    )
    history_since: str | None = Field(
        default=None,
        description="While `spanhouse promote` copies the history: the time from which it is complete, nanoseconds "
        "since 1970. Otherwise null.",
    )


class Receiving(BaseModel):
    """Addresses at which this process receives OTLP, or empty strings."""

    otlp_http: str
    otlp_grpc: str
    public_otlp_url: str = Field(description="The option of this name: where applications send OTLP over HTTP.")
    is_local: bool = Field(description="Whether only this machine can reach `otlp_http`.")
    needs_token: bool = Field(description="Whether senders need an API token or a key.")


class Status(BaseModel):
    """Status of the collector, the store and alerting."""

    version: str = Field(description="The version of Spanhouse that answers.")
    receiving: Receiving
    ingest: dict[str, Any] | None = Field(
        description="What the collector in this process accepted, rejected and stored; null if there is none. Clients "
        "that may not read `_spanhouse` get the counts of their own tenant, and null for totals."
    )
    store: StoreStatus
    alerts: dict[str, Any] | None = Field(
        description="Failing receivers, errors and the leader, as in /api/v1/alerts/summary; null without alerting."
    )


_VERSIONS_SQL = "SELECT version() AS engine, max(version) AS schema_version FROM schema_migrations"
# Answered from the catalogue of parts, without reading a column.
STATUS_SQL = """
SELECT
    (SELECT count() FROM spans_v2) AS spans,
    (SELECT count() FROM trace_index) AS traces,
    (SELECT count() FROM logs) AS logs,
    toUnixTimestamp64Nano((SELECT max(ts) FROM spans_v2)) AS newest
"""


async def status(process: Process, context: RequestContext, parameters: NoParameters) -> Status:
    (store,) = await context.reader.rows_of_all_tenants(_VERSIONS_SQL)
    collector = process.ingest() if process.ingest else None
    if context.may(Action.READ, OWN_TENANT):
        store |= await _read_contents(context.reader) | {"max_data_size": context.settings.max_data_size}
        store["damaged_parts"] = list(map(describe_part, context.reader.store.damage.entries)) or None
        warnings = [warning_for_version(store["engine"]), context.settings.retention.restored and RESTORED_DATA_STAYS]
        store["warnings"] = list(filter(None, warnings)) or None
    else:
        collector = collector and _restrict_to_tenant(collector, context.reader.tenant)
    if context.reader.size_cutoff > max(0, context.reader.now - context.settings.retention.spans_and_logs * SECOND_NS):
        store["deleted_before"] = str(context.reader.size_cutoff)
    if since := context.reader.store.history_since:
        store["history_since"] = str(since * 10**9)
    return Status(
        version=version("spanhouse"),
        receiving=Receiving(
            otlp_http=context.settings.otlp_http,
            otlp_grpc=context.settings.otlp_grpc,
            public_otlp_url=context.settings.public_otlp_url,
            is_local=context.settings.is_otlp_local,
            needs_token=context.settings.senders_need_credentials,
        ),
        ingest=collector,
        store=StoreStatus(**store),
        alerts=process.alerts.status(context.reader.tenant) if process.alerts else None,
    )


async def _read_contents(reader: Reader) -> dict[str, Any]:
    """Return the fields of StoreStatus that concern all tenants."""
    replicas = await reader.pool.replicas()
    if error := find_shard_error(replicas):
        return {"replicas": replicas, "problem": str(error)}
    try:
        (totals,) = await reader.rows_of_all_tenants(STATUS_SQL)
    except PartUnreadable as unreadable:
        return {"problem": str(unreadable)}
    newest, cold_disks = totals.pop("newest"), reader.store.cold_disks
    kinds = summarize_usage(await read_partitions(reader.pool, cold_disks), reader.now // SECOND_NS)
    return totals | {
        "bytes_on_disk": sum(usage.bytes for usage in kinds.values()),
        "cold_bytes": sum(usage.cold_bytes for usage in kinds.values()) if cold_disks else None,
        "data": {
            kind: asdict(usage) | {"oldest": usage.oldest and str(usage.oldest * SECOND_NS)}
            for kind, usage in kinds.items()
        },
        "newest_span": str(newest) if totals["spans"] else None,
        "replicas": replicas or None,
    }


def _restrict_to_tenant(ingest: dict[str, Any], tenant: str) -> dict[str, Any]:
    """Return the status of a collector with its state and the counts of one tenant. All other values are null."""
    visible = dict.fromkeys(ingest) | {"state": ingest["state"]}
    for name, counts in ingest.items():
        if isinstance(counts, dict) and "accepted" in counts and "stored" in counts:
            visible[name] = dict.fromkeys(counts) | {
                outcome: {tenant: counts[outcome][tenant]} if tenant in counts[outcome] else {}
                for outcome in ("accepted", "rejected")
            }
    return visible


_operational = partial(Endpoint, prefix="", is_query=False, signals=())
ENDPOINTS = [
    _operational("GET /healthz", healthz, "Liveness: whether the process runs", Audience.PUBLIC),
    _operational(
        "GET /readyz",
        readyz,
        "Readiness: whether the store is available with the right schema and the receiver accepts data",
        Audience.PUBLIC,
        error_statuses=(503,),
    ),
    _operational(
        "GET /metrics",
        metrics,
        "Metrics of Spanhouse itself, for Prometheus",
        Audience.OPERATORS,
        media_types={"text/plain": {"type": "string"}, "application/openmetrics-text": {"type": "string"}},
    ),
    Endpoint(
        "GET /status",
        status,
        "Status of the collector, the store and alerting",
        Action.READ,
        signals=(),
        has_environments=False,
    ),
]
