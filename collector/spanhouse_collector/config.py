"""Configuration of the collector."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from spanhouse_storage import Retention

MIB = 1 << 20
EVERY_OTHER = "*"  # the key in `tenant_rates` for tenants that are not listed


@dataclass(frozen=True, slots=True)
class Rate:
    """Limits on what a tenant may send per second. Each must be more than 0; None means unlimited."""

    bytes: float | None = None
    spans: float | None = None
    points: float | None = None
    records: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class RollupConfig:
    """Configuration of rollups, the summaries of the service map and of metrics. Durations are in seconds."""

    lookback: int = 15  # minutes that client and server span of a call may be apart
    settle: float = 30.0  # from the end of a minute to its first rollup
    every: float = 10.0  # between two runs
    recheck: float = 120.0  # until minutes with missing parent spans are computed again, as once more after `lookback`
    retention: Retention = field(default_factory=Retention)
    memory: int = 400 * MIB  # limit of one statement in ClickHouse; minutes that need more are computed in slices
    matching: int = 128 * MIB  # memory limit for matching client and server spans


@dataclass(frozen=True, slots=True, kw_only=True)
class CollectorConfig:
    """Addresses and limits of the collector. Sizes are in bytes, durations in seconds."""

    otlp_grpc: str = "127.0.0.1:4317"  # HOST:PORT, where port 0 is any free port, or unix:PATH
    further_otlp_grpc: tuple[str, ...] = ()
    max_body: int = 64 * MIB  # of one request, after decompression
    max_items: int = 1_000_000  # spans, metric points or log records of one request
    # Series of one metric and tenant within a day. New series beyond the limit are dropped and counted.
    max_series: int = 100_000
    # When services are stored as namespace/name: if another namespace has the name ("collision"), "always", "never".
    qualify_service_names: str = "collision"
    tenant_attribute: str | None = None  # the resource attribute that names the tenant, if no header does
    # A segment of the WAL is sealed at this size or age, whichever comes first.
    segment_bytes: int = 16 * MIB
    segment_age: float = 1.0
    metrics_segment_age: float = 5.0
    # Age while no query reads the signal; None if not all queries call `Collector.store_for_query`.
    unread_age: float | None = None
    log_quota: int = 4096 * MIB  # accepted data that is not stored yet, of all signals; beyond it, requests are refused
    # When the WAL is fsynced: "always" before requests are acknowledged, every log_sync_interval ("interval"), "never".
    log_sync: str = "always"
    log_sync_interval: float = 0.1
    disk_reserve: int = 256 * MIB  # free space on the WAL's disk that is left for storing accepted data
    max_data_size: int | None = None  # of the store; beyond it, the oldest spans and logs are deleted
    delete_points_by_size: bool = False
    pending_bytes: int = 128 * MIB  # bodies of concurrent requests in memory
    max_requests: int = 1024  # concurrent requests on all transports
    grpc_max_connection_age: float | None = None  # until clients are asked to reconnect; None is never
    cors_origins: tuple[str, ...] = ()  # web origins that may send over HTTP, "*" for all
    tenant_rates: Mapping[str, Rate] = field(default_factory=dict)  # by tenant; `EVERY_OTHER` for those not listed
    rollup: RollupConfig = field(default_factory=RollupConfig)
