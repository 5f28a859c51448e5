"""Conversion of the user's settings into the configuration objects of the store, access and the collector."""

from functools import partial

from spanhouse_access.config import AccessConfig, ProviderConfig
from spanhouse_access.roles import Grants
from spanhouse_collector import CollectorConfig, Rate, RollupConfig
from spanhouse_runtime.resources import own_resources
from spanhouse_storage import DataDirectory, EmbeddedConfig, QueryLimits, Retention, ServerConfig, StoreConfig
from spanhouse_storage.config import ColdStorage, SpanOverrides
from spanhouse_storage.secret_keys import MIN_KEY_BYTES, SecretKey, SecretKeys

from spanhouse_server.configuration.settings import Settings, default_data_dir
from spanhouse_server.configuration.sizing import full_memory
from spanhouse_server.errors import ConfigurationError

# The rollup of a minute begins 30 seconds after its end, and SDKs send spans within five.
_UNREAD_SEGMENT_SECONDS = 20.0


def store_config(settings: Settings) -> StoreConfig:
    limits = QueryLimits(
        seconds=settings.query_timeout,
        memory=settings.query_memory,
        rows=settings.query_rows,
        threads=settings.query_threads,
    )
    engine = (
        EmbeddedConfig(
            path=DataDirectory(settings.data_dir).engine,
            memory=settings.engine_memory,
            saves_memory=own_resources().is_below(full_memory(settings)),
        )
        if settings.embedded
        else ServerConfig(
            url=settings.store,
            user=settings.store_user,
            password=_read_password(settings),
            database=settings.store_database,
            ca_cert=settings.store_ca_cert,
            verify=settings.store_verify,
            is_replicated=settings.store_replicated,
            quorum=settings.store_quorum or None,
        )
    )
    keys = SecretKeys(_read_key(settings, "secrets_key_file"), _read_key(settings, "secrets_previous_key_file"))
    overrides = SpanOverrides(settings.span_roles, settings.sampling_weight_attribute)
    return StoreConfig(
        engine=engine, query_clients=settings.query_clients, limits=limits, secret_keys=keys, span_overrides=overrides
    )


def access_config(settings: Settings) -> AccessConfig:
    provider = None
    if settings.oidc_issuer and settings.oidc_client_id:
        provider = ProviderConfig(
            issuer=settings.oidc_issuer,
            client_id=settings.oidc_client_id,
            client_secret_file=settings.oidc_client_secret_file,
            groups_claim=settings.oidc_groups,
        )
    return AccessConfig(
        is_required=settings.access == "required",
        public_url=settings.public_url,
        trusted_proxies=settings.trusted_proxies,
        proxy_user_header=settings.proxy_user_header,
        proxy_groups_header=settings.proxy_groups_header,
        group_roles={group: Grants.parse(roles) for group, roles in settings.group_roles},
        provider=provider,
        session_lifetime=settings.session_lifetime,
        retention_audit=settings.retention_audit,
        store_flag=_store_flag(settings),
    )


def _store_flag(settings: Settings) -> tuple[str, str] | None:
    if not settings.embedded:
        return ("--store", "URL")
    return None if settings.data_dir == default_data_dir() else ("--data-dir", str(settings.data_dir.absolute()))


def collector_config(settings: Settings) -> CollectorConfig:
    # Without queries, larger segments save CPU. This requires that all queries pass through this process, as with the
    # embedded engine, and that the WAL has space for the segments.
    gathers_unread_data = settings.embedded and settings.log_quota >= 8 * settings.segment_bytes
    defaults, scale = CollectorConfig(), partial(own_resources().scale, full_memory=full_memory(settings))
    return CollectorConfig(
        pending_bytes=scale(defaults.pending_bytes),
        otlp_grpc=str(settings.otlp_grpc.main),
        further_otlp_grpc=tuple(map(str, settings.otlp_grpc[1:])),
        cors_origins=settings.cors_origins,
        max_requests=settings.max_requests,
        grpc_max_connection_age=settings.grpc_max_connection_age,
        max_body=settings.max_body,
        max_items=settings.max_items,
        max_series=settings.max_series,
        qualify_service_names=settings.qualify_service_names,
        tenant_attribute=settings.tenant_attribute,
        segment_bytes=settings.segment_bytes,
        segment_age=settings.segment_age,
        metrics_segment_age=settings.metrics_segment_age,
        unread_age=_UNREAD_SEGMENT_SECONDS if gathers_unread_data else None,
        log_quota=settings.log_quota,
        log_sync=settings.log_sync,
        log_sync_interval=settings.log_sync_interval,
        disk_reserve=settings.disk_reserve,
        max_data_size=settings.max_data_size,
        delete_points_by_size=settings.delete_points_by_size,
        tenant_rates={
            rate.tenant: Rate(rate.bytes, rate.spans, rate.points, rate.records) for rate in settings.tenant_rates
        },
        rollup=RollupConfig(
            lookback=lookback_minutes(settings),
            retention=retention(settings),
            memory=scale(defaults.rollup.memory) if settings.embedded else defaults.rollup.memory,
            matching=scale(defaults.rollup.matching),
        ),
    )


def retention(settings: Settings) -> Retention:
    cold = ColdStorage(policy=settings.cold_storage_policy, volume=settings.cold_volume, after=settings.cold_after)
    return Retention(
        spans=settings.retention_spans,
        minutes=settings.retention_minutes,
        hours=settings.retention_hours,
        days=settings.retention_days,
        alerts=settings.retention_alerts,
        audit=settings.retention_audit,
        logs=settings.retention_logs,
        important=settings.retention_important,
        keeps_pins="retention_important" not in settings.chosen_options,
        shorter_points=settings.retention_points,
        cold=cold if cold.policy else None,
        cutoffs=settings.retention_cutoffs,
        restored=settings.restored_rows,
    )


def lookback_minutes(settings: Settings) -> int:
    """Return `edge_lookback` in minutes, which must be the same for all code that computes the service map."""
    return round(settings.edge_lookback / 60)


def _read_key(settings: Settings, option: str) -> SecretKey | None:
    if (path := getattr(settings, option)) is None:
        return None
    if len((key := SecretKey.read(path)).material) < MIN_KEY_BYTES:
        advice = "`openssl rand -hex 32` prints such a key"
        raise ConfigurationError(f"{option}: {path} must contain at least {MIN_KEY_BYTES} random bytes; {advice}")
    return key


def _read_password(settings: Settings) -> str:
    if settings.store_password_file is None:
        return settings.store_password
    return settings.store_password_file.read_text("utf-8").partition("\n")[0].rstrip("\r")
