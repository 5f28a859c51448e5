"""Endpoints for liveness, readiness, metrics and status."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, Literal

from anyio import to_thread
from prometheus_client import CollectorRegistry
from prometheus_client.exposition import choose_encoder
from pydantic import BaseModel, Field
from spanhouse_storage import SchemaError, StoreError, check_schema
from starlette.responses import Response

from spanhouse_query.alerts_source import AlertsSource
from spanhouse_query.config import QueryConfig
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import NoParameters
from spanhouse_query.http_api.problems import Problem


class Alive(BaseModel):
    """Response of a successful probe."""

    status: Literal["ok"]


async def healthz(context: RequestContext, parameters: NoParameters) -> Alive:
    return Alive(status="ok")


def probe_endpoints(ingest: Callable[[], dict[str, Any]] | None) -> list[Endpoint]:
    """Declare the probes /healthz and /readyz. ingest: returns the status of the collector in the same process."""

    async def readyz(context: RequestContext, parameters: NoParameters) -> Alive:
        """Check store, schema and receiver, without the clients for queries, which may be busy with slow ones."""
        try:
            await to_thread.run_sync(partial(check_schema, context.reader.store, or_newer=True))
        except SchemaError as error:
            raise Problem(503, "schema", "The store has another schema", str(error)) from error
        except StoreError as error:
            raise Problem(503, "store-unavailable", "The store is unavailable", str(error)) from error
        state = ingest().get("state", "ready") if ingest else "ready"
        if state != "ready":
            raise Problem(
                503, "not-receiving", "The receiver does not accept data", f"its state is {state!r}, not 'ready'"
            )
        return Alive(status="ok")

    return [
        Endpoint("/healthz", healthz, "Liveness: whether the process runs", is_query=False),
        Endpoint(
            "/readyz",
            readyz,
            "Readiness: whether the store is available with the right schema and the receiver accepts data",
            error_statuses=(503,),
            is_query=False,
        ),
    ]


def metrics_endpoint(registry: CollectorRegistry) -> Endpoint:

    async def metrics(context: RequestContext, parameters: NoParameters) -> Response:
        encode, media_type = choose_encoder(context.accept)
        return Response(encode(registry), headers={"Content-Type": media_type})

    return Endpoint(
        "/metrics",
        metrics,
        "Metrics of Spanhouse itself, for Prometheus",
        is_query=False,
        media_types={"text/plain": {"type": "string"}, "application/openmetrics-text": {"type": "string"}},
    )


class StoreStatus(BaseModel):
    """Contents of the store, for all tenants together."""

    engine: str = Field(description="Version of ClickHouse.")
    schema_version: int
    spans: int
    traces: int = Field(description="Rows of the trace index. A trace has several rows until ClickHouse merges them.")
    bytes_on_disk: int
    newest_span: str | None = Field(description="Start of the latest span, nanoseconds since 1970; null without spans.")


class Receiving(BaseModel):
    """Addresses at which this process receives OTLP, or empty strings."""

    otlp_http: str
    otlp_grpc: str


class Status(BaseModel):
    """Status of the collector, the store and alerting."""

    receiving: Receiving

    ingest: dict[str, Any] | None = Field(
        description="What the collector in this process accepted, rejected and stored; null if there is none."
    )
    store: StoreStatus
    alerts: dict[str, Any] | None = Field(
        description="Failing receivers, errors and the leader, as in /api/v1/alerts/summary; null without alerting."
    )


# Answered from the catalogue of parts, without reading a column. Through `all_spans`, it would read all spans.
STATUS_SQL = """
SELECT
    version() AS engine,
    (SELECT max(version) FROM schema_migrations) AS schema_version,
    (SELECT count() FROM spans) + (SELECT count() FROM spans_v2) AS spans,
    (SELECT count() FROM trace_index) AS traces,
    (SELECT sum(bytes_on_disk) FROM system.parts WHERE active AND database = currentDatabase()) AS bytes_on_disk,
    toUnixTimestamp64Nano(greatest((SELECT max(ts) FROM spans), (SELECT max(ts) FROM spans_v2))) AS newest
"""


def status_endpoint(
    ingest: Callable[[], dict[str, Any]] | None, settings: QueryConfig, alerts: AlertsSource | None = None
) -> Endpoint:
    """Declare the endpoint /api/v1/status. ingest: returns the status of the collector in the same process."""

    async def status(context: RequestContext, parameters: NoParameters) -> Status:
        (row,) = await context.reader.rows(STATUS_SQL)
        newest = row.pop("newest")
        return Status(
            receiving=Receiving(otlp_http=settings.otlp_http, otlp_grpc=settings.otlp_grpc),
            ingest=ingest() if ingest else None,
            store=StoreStatus(**row, newest_span=str(newest) if row["spans"] else None),
            alerts=alerts.status(context.reader.tenant) if alerts else None,
        )

    return Endpoint("/api/v1/status", status, "Status of the collector, the store and alerting")
