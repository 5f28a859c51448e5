"""All configuration options of Spanhouse.

For example, the option `data_dir` is set as `data_dir` in a YAML file, as `SPANHOUSE_DATA_DIR` in the environment, or
with the flag `--data-dir`. `python -m docs.tables` writes docs/reference/configuration.md from this module.
"""

# ruff: noqa: RUF009 - `option` returns a dataclass field
import os
from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from pathlib import Path

from spanhouse_runtime.units import DAY_S

from spanhouse_server.configuration import access_types
from spanhouse_server.configuration import option_types as types
from spanhouse_server.configuration.address import Address, Addresses
from spanhouse_server.configuration.members import MEMBERS
from spanhouse_server.configuration.options import Option, OptionGroup
from spanhouse_server.configuration.span_roles import SPAN_ROLES
from spanhouse_server.configuration.tenant_rates import TENANT_RATES, TenantRate

KIB, MIB, GIB, TIB = 1 << 10, 1 << 20, 1 << 30, 1 << 40
GB = 10**9
_OR_LESS = ", or less with little memory"
NO_HOME = Path("/nonexistent")
"""Stands for the home directory of a user who has neither an account nor the variable HOME."""

ADDRESSES = OptionGroup("Addresses")
ACCESS = OptionGroup("Access")
STORE = OptionGroup("Store")
INGEST = OptionGroup("Ingest")
RETENTION = OptionGroup("Retention")
QUERIES = OptionGroup("Queries")
ALERTING = OptionGroup("Alerting")
MONITORS = OptionGroup("Checks and regions")
OPERATION = OptionGroup("Operation")


def default_data_dir() -> Path:
    """Return `spanhouse` in the user's data directory (XDG Base Directory specification)."""
    data_home = Path(os.environ.get("XDG_DATA_HOME", ""))
    try:
        return (data_home if data_home.is_absolute() else Path.home() / ".local" / "share") / "spanhouse"
    except RuntimeError:  # many commands do not need the directory
        return NO_HOME / "spanhouse"


@dataclass(frozen=True)
class Settings:
    """The values of all configuration options, which `configuration.loading.load` reads and validates."""

    otlp_grpc: Addresses = ADDRESSES.option(
        types.ADDRESSES, Addresses.parse("127.0.0.1:4317"), "Addresses for OTLP over gRPC."
    )
    otlp_http: Addresses = ADDRESSES.option(
        types.ADDRESSES, Addresses.parse("127.0.0.1:4318"), "Addresses for OTLP over HTTP."
    )
    public_otlp_url: str | None = ADDRESSES.option(
        types.HTTP_URL, None, "URL at which applications reach `otlp_http`. The web UI uses it in its examples."
    )
    zipkin: Address | None = ADDRESSES.option(
        types.TCP_ADDRESS,
        None,
        "Second address for everything that `otlp_http` accepts, for Zipkin reporters with a fixed port: usually "
        "127.0.0.1:9411.",
    )
    http: Address = ADDRESSES.option(
        types.TCP_ADDRESS, Address("127.0.0.1", 8080), "Address of the query API, the web UI, probes and metrics."
    )
    jaeger_grpc: Address | None = ADDRESSES.option(
        types.TCP_ADDRESS, None, "Address of Jaeger's query API over gRPC, such as 127.0.0.1:16685."
    )

    access: str = ACCESS.option(
        types.choice("open", "required"),
        "open",
        "Whether clients of `http` and `jaeger_grpc` must sign in or send an API token. With `open`, everybody can "
        "read all tenants, and requests from this machine can write.",
        default_text="open on loopback or with tls_client_ca, otherwise required",
    )
    sender_access: str | None = ACCESS.option(
        types.choice("open", "required"),
        None,
        "Whether applications and agents need an API token with the role `sender`, or a key of `keys_file`.",
        default_text="open, or required with keys_file",
    )
    tls_cert: Path | None = ACCESS.option(
        types.READABLE_FILE,
        None,
        "PEM file with the server certificate, followed by its intermediate certificates. Enables TLS on all addresses "
        "except Unix sockets. Changed files are reloaded within seconds.",
    )
    tls_key: Path | None = ACCESS.option(
        types.READABLE_FILE, None, "PEM file with the unencrypted private key of the certificate."
    )
    tls_client_ca: Path | None = ACCESS.option(
        types.READABLE_FILE,
        None,
        "PEM file with certificate authorities for clients. Clients must then present a certificate from one of them, "
        "except for `/healthz` and `/readyz`.",
    )
    keys_file: Path | None = ACCESS.option(
        types.FILE,
        None,
        "File with hashes of API keys, written by `spanhouse keys`. Senders must then present a key, which determines "
        "their tenant. Keys only allow sending data.",
    )
    cors_origins: tuple[str, ...] = ACCESS.option(
        types.ORIGINS, (), "Origins of web pages that may send OTLP over HTTP from browsers; `*` allows all."
    )
    hosts: tuple[str, ...] = ACCESS.option(
        types.HOST_NAMES,
        (),
        "Additional host names of this server and its proxies. Without a login, requests for other public DNS names "
        "are rejected, because a web page can point its own name to this server and read the data (DNS rebinding).",
    )
    public_url: str | None = ACCESS.option(
        access_types.PUBLIC_URL,
        None,
        "Address at which users open Spanhouse, for links, cookies and OpenID Connect. Set it behind a reverse proxy.",
    )
    trusted_proxies: access_types.Networks = ACCESS.option(
        access_types.NETWORKS, (), "Reverse proxies whose `X-Forwarded-...` headers and user headers count."
    )
    proxy_user_header: str | None = ACCESS.option(
        access_types.HEADER_NAME, None, "Header in which a trusted proxy names the user whom it has signed in."
    )
    proxy_groups_header: str | None = ACCESS.option(
        access_types.HEADER_NAME,
        None,
        "Header in which a trusted proxy lists the groups of the user, separated by commas. Without it, the roles are "
        "those of the user with the same name in `spanhouse users`.",
    )
    oidc_issuer: str | None = ACCESS.option(
        access_types.ISSUER,
        None,
        "OpenID Connect provider at which users sign in. Register `public_url` with `/sign-in/callback` there.",
    )
    oidc_client_id: str | None = ACCESS.option(types.TEXT, None, "Client id of Spanhouse at the provider.")
    oidc_client_secret_file: Path | None = ACCESS.option(
        types.READABLE_FILE, None, "File with the client secret of Spanhouse at the provider."
    )
    oidc_groups: str = ACCESS.option(types.TEXT, "groups", "Claim in which the provider lists the groups of a user.")
    group_roles: access_types.GroupRoles = ACCESS.option(
        access_types.GROUP_ROLES,
        (),
        "Roles of the groups that the provider or a proxy names. The group `*` is everybody who signs in there.",
    )
    session_lifetime: float = ACCESS.option(
        types.age(60, 400 * DAY_S),
        30 * DAY_S,
        "How long users stay signed in; with OpenID Connect at most 12 hours. A session also ends after 7 days without "
        "use.",
    )

    data_dir: Path = STORE.option(
        types.DIRECTORY,
        None,
        "Directory for the write-ahead log (WAL) and the database of the embedded engine. Only one process can use it. "
        "With the embedded engine, its path must not contain { } * ?.",
        default_factory=default_data_dir,
        default_text="$XDG_DATA_HOME/spanhouse or ~/.local/share/spanhouse",
    )
    store: str = STORE.option(
        types.CLICKHOUSE_STORE,
        "embedded",
        "Where data is stored: in the ClickHouse engine inside this process, or on a ClickHouse server (25.10 or "
        "newer; the oldest tested version is 26.1).",
    )
    store_user: str = STORE.option(
        types.TEXT,
        "default",
        "User on the ClickHouse server. Needs all privileges on the database, TABLE ENGINE, and SELECT on "
        "system.processes, system.parts, system.detached_parts and system.metrics. On a cluster, it must exist on "
        "every server, and also needs all privileges on the database with the suffix `_shard`, REMOTE, and SELECT on "
        "system.clusters, system.macros and system.replicas. To add servers, it also needs SYSTEM LISTEN, SYSTEM DROP "
        "REPLICA and SELECT on system.zookeeper.",
    )
    store_password: str = STORE.option(
        types.SECRET,
        "",
        "Password of the ClickHouse user. There is no flag, because other users can read command lines.",
        has_flag=False,
    )
    store_password_file: Path | None = STORE.option(
        types.READABLE_FILE, None, "File with the password in its first line, instead of `store_password`."
    )
    store_database: str = STORE.option(
        types.TEXT,
        "default",
        "Database on the ClickHouse server. `up`, `collector` and `migrate` create it if it does not exist.",
    )
    store_replicated: bool = STORE.option(
        types.SWITCH,
        False,
        "The database is that of a cluster with replicas and shards (ClickHouse 26.3 or newer), which only `migrate` "
        "and `promote` create. Not for ClickHouse Cloud.",
    )
    store_quorum: int = STORE.option(
        types.count(0, 9),
        0,
        "Replicas of a shard that must have received data before it leaves the WAL. 0: two if the shard has at "
        "least three replicas, otherwise one.",
    )
    store_ca_cert: Path | None = STORE.option(
        types.READABLE_FILE,
        None,
        "PEM file with the certificate authority of the ClickHouse server.",
        default_text="the system's authorities",
    )
    store_verify: bool = STORE.option(
        types.SWITCH,
        True,
        "Verify the certificate of the ClickHouse server. Without verification, attackers in the network can read and "
        "change the data.",
    )
    store_wait: float = STORE.option(
        types.duration(0.0, 3600.0),
        30.0,
        "How long to wait for the ClickHouse server at startup. Then the command exits with code 1, so that a "
        "supervisor can restart it. A running collector waits without limit.",
    )
    secrets_key_file: Path | None = STORE.option(
        types.READABLE_FILE,
        None,
        "File with at least 32 random bytes. This key encrypts the receivers and checks in the store and in backups, "
        "also the existing ones. All processes of the store, and those that restore its backups, then need it.",
    )
    secrets_previous_key_file: Path | None = STORE.option(
        types.READABLE_FILE, None, "File with an earlier key, whose secrets are encrypted with the current one again."
    )
    engine_memory: int = STORE.option(
        types.size(256 * MIB, TIB),
        GB,
        "Memory limit of the embedded engine, including its caches.",
        default_text=f"1GB{_OR_LESS}",
    )

    max_requests: int = INGEST.option(
        types.count(1, 1_000_000),
        1024,
        "Limit of concurrent OTLP requests over gRPC and HTTP. Further requests replace stalled uploads, or are "
        "rejected as retryable.",
    )
    grpc_max_connection_age: float | None = INGEST.option(
        types.duration(1.0, 86_400.0, allow_forever=True),
        None,
        "Age at which gRPC clients are asked to reconnect, so that they spread over new collectors. Varies randomly by "
        "10 %.",
    )
    max_body: int = INGEST.option(
        types.size(KIB, GIB),
        64 * MIB,
        "Size limit of an OTLP request after decompression.",
        default_text=f"64MiB{_OR_LESS}",
    )
    max_items: int = INGEST.option(
        types.count(1, 10_000_000), 1_000_000, "Limit of spans, metric points or log records in an OTLP request."
    )
    max_series: int = INGEST.option(
        types.count(1, 100_000_000),
        100_000,
        "Limit of living series per metric and tenant. Beyond it, the services with the most series get no new ones.",
    )
    qualify_service_names: str = INGEST.option(
        types.choice("collision", "always", "never"),
        "collision",
        "When spans and logs are stored with the service name `namespace/name`: if another `service.namespace` used "
        "the name first, whenever they have a namespace, or never.",
    )
    tenant_attribute: str | None = INGEST.option(
        types.TEXT,
        None,
        "Resource attribute whose value is the tenant of spans, logs and metrics, such as "
        "`deployment.environment.name`. It does not apply to requests with the header `X-Scope-OrgID`.",
    )
    tenant_rates: tuple[TenantRate, ...] = INGEST.option(
        TENANT_RATES,
        (),
        "Limits per tenant and second for decompressed bytes, spans, metric points and log records; `*` applies to "
        "each tenant that is not listed. The bytes of logs are counted separately. Allows bursts of ten seconds' "
        "worth. Requests above the limit are rejected as retryable.",
    )
    sampling_file: Path | None = INGEST.option(
        types.READABLE_FILE,
        None,
        "YAML file with sampling rates by service, which SDKs request at `/sampling` of `otlp_http`. Changes are "
        "reloaded within seconds.",
    )
    sampling_weight_attribute: str | None = INGEST.option(
        types.TEXT,
        None,
        "Attribute of spans or their resource that says how many spans a sampled one represents, such as `SampleRate`. "
        "A value below 1 is a probability.",
    )
    span_roles: tuple[tuple[str, str], ...] = INGEST.option(
        SPAN_ROLES,
        (),
        "Rules that declare spans to be requests, streams or neither. The first rule that matches counts. They apply "
        "to the spans that arrive from then on, in all tenants.",
    )
    privacy: str = INGEST.option(
        types.choice("credentials", "strict", "off"),
        "credentials",
        "What is removed from received data before it is written to disk. `credentials` masks passwords, tokens, "
        "cookies and authorization headers. `strict` also removes user ids, client addresses and emails. With `off`, "
        "only your own rules apply.",
    )
    privacy_file: Path | None = INGEST.option(
        types.READABLE_FILE,
        None,
        "YAML file with rules that remove or obscure values, or drop spans, records and metrics, for all tenants or by "
        "tenant. Changes are reloaded within seconds.",
    )
    privacy_key_file: Path | None = INGEST.option(
        types.READABLE_FILE,
        None,
        "File with a secret of at least 16 bytes, which privacy rules with `hash` need. Give all servers the same.",
    )
    privacy_geo_file: Path | None = INGEST.option(
        types.READABLE_FILE,
        None,
        "MMDB file for privacy rules with `geo`. Changes are reloaded within seconds.",
    )
    segment_bytes: int = INGEST.option(
        types.size(64 * KIB, 256 * MIB),
        16 * MIB,
        "Size at which a WAL segment is inserted into the store. While other segments wait, a segment grows to twice "
        "this size, and with the embedded engine to four times while no query needs new data, but not beyond 64MiB "
        "unless this option is larger.",
        default_text=f"16MiB{_OR_LESS}",
    )
    segment_age: float = INGEST.option(
        types.duration(0.01, 60.0),
        1.0,
        "Age at which a WAL segment with spans or logs is inserted into the store, unless another segment waits. "
        "Determines how soon separate query services find them; a query of the same process inserts them at once. "
        "With the embedded engine, data that nothing reads waits 20 seconds, or less while a page is open.",
    )
    metrics_segment_age: float = INGEST.option(
        types.duration(0.01, 60.0),
        5.0,
        "The same for metrics. Longer, because exports contain few points, and inserts are expensive.",
    )
    log_quota: int = INGEST.option(
        types.size(MIB),
        4 * GIB,
        "Disk space for received data that is not stored yet. When it is full, requests are rejected as retryable. "
        "Logs are rejected when it is half full.",
    )
    log_sync: str = INGEST.option(
        types.choice("always", "interval", "never"),
        "always",
        "When received data is synced to disk: before each response (concurrent requests share an fsync), every "
        "`log_sync_interval`, or when the operating system decides. A crash of Spanhouse never loses acknowledged "
        "data. A power failure loses nothing, the last interval, or about the last 30 seconds.",
    )
    log_sync_interval: float = INGEST.option(
        types.duration(0.01, 60.0), 0.1, "Interval of syncs to disk with `log_sync: interval`."
    )
    disk_reserve: int = INGEST.option(
        types.size(0),
        256 * MIB,
        "Free disk space that `data_dir` keeps for storing received data. With less, requests are rejected as "
        "retryable. Logs leave twice as much free. 0 disables the check.",
    )

    retention_spans: int = RETENTION.option(
        types.age(DAY_S, 366 * DAY_S),
        7 * DAY_S,
        "How long spans are stored. The service map includes late spans up to this age. The defaults of "
        "`retention_important`, `retention_minutes` and `retention_hours` rise to this period. For each "
        "`retention_...` option that is not set, a longer period of the store takes the place of the default.",
    )
    retention_important: int = RETENTION.option(
        types.age(DAY_S, 366 * DAY_S),
        30 * DAY_S,
        "How long kept traces are stored with their logs: examples of incidents and errors, and some failed and slow "
        "ones of each operation and hour. If it is set, it also applies to pinned traces.",
    )
    expire_restored: bool = RETENTION.option(
        types.SWITCH,
        False,
        "Delete restored data that is past its retention. Without this, no data expires while there is such data.",
    )
    retention_logs: int = RETENTION.option(
        types.age(DAY_S, 366 * DAY_S),
        7 * DAY_S,
        "How long log records are stored. Their counts by minute follow `retention_minutes`.",
    )
    retention_points: int | None = RETENTION.option(
        types.age(DAY_S, 366 * DAY_S),
        None,
        "How long raw metric points are stored, if shorter than `retention_minutes`. Older metrics have a resolution "
        "of five minutes. Summaries have no rollups, and follow `retention_minutes`.",
        default_text="as retention_minutes",
    )
    retention_minutes: int = RETENTION.option(
        types.age(DAY_S, 366 * DAY_S),
        30 * DAY_S,
        "How long metric points and rollups by minute are stored (request rates, errors, durations, edges of the "
        "service map). Older data has a resolution of one hour. All `retention_...` options must be equal on "
        "collectors and query services.",
    )
    retention_hours: int = RETENTION.option(
        types.age(DAY_S, 3660 * DAY_S),
        365 * DAY_S,
        "How long rollups by hour are stored. Older data has a resolution of one day.",
    )
    retention_days: int | None = RETENTION.option(
        types.age(DAY_S, 36_600 * DAY_S, allow_forever=True), None, "How long rollups by day are stored."
    )
    retention_alerts: int = RETENTION.option(
        types.age(DAY_S, 3660 * DAY_S),
        90 * DAY_S,
        "How long the history of alerts, incidents, notifications and silences is stored. What is still current, such "
        "as a firing alert, is never deleted.",
    )
    retention_audit: int = RETENTION.option(
        types.age(DAY_S, 3660 * DAY_S), 365 * DAY_S, "How long the audit log is stored."
    )
    max_data_size: int | None = RETENTION.option(
        types.size_or_off(16 * MIB),
        None,
        "Size of the store beyond which the oldest spans and logs are deleted before their retention ends. Metrics, "
        "rollups, kept traces and settings count, but stay. With cold storage, spans and logs move there instead.",
    )
    default_max_data_size: int | float | None = RETENTION.option(
        types.size_or_share(16 * MIB),
        None,
        "Default of `max_data_size` for an embedded store that has had this option since its creation.",
    )
    delete_points_by_size: bool = RETENTION.option(
        types.SWITCH,
        False,
        "Let `max_data_size` also delete the oldest days of raw metric points, once they are rolled up.",
    )
    cold_storage_policy: str = RETENTION.option(
        types.TEXT,
        "",
        "Storage policy of the ClickHouse server that has a volume for old spans and logs, such as a bucket of S3.",
    )
    cold_volume: str = RETENTION.option(types.TEXT, "cold", "Name of that volume.")
    cold_after: int = RETENTION.option(
        types.age(DAY_S, 366 * DAY_S), 3 * DAY_S, "Age at which spans and logs move to that volume."
    )

    query_timeout: float = QUERIES.option(types.duration(0.001, 3600.0), 10.0, "Time limit of a query.")
    query_memory: int = QUERIES.option(
        types.size(16 * MIB, TIB),
        400 * MIB,
        "Memory limit of a query in the engine. Matching calls can take the same amount in the Spanhouse process.",
        default_text=f"400MiB{_OR_LESS}",
    )
    query_rows: int = QUERIES.option(
        types.count(0), 0, "Limit of rows that a query reads; 0 means no limit.", default_text="0 (no limit)"
    )
    query_threads: int = QUERIES.option(
        types.count(1, 256), 2, "Limit of CPU cores for a query.", default_text="2, or 1 with one core"
    )
    query_clients: int = QUERIES.option(
        types.count(1, 64), 4, "Limit of concurrent queries. Tenants take turns at them.", default_text=f"4{_OR_LESS}"
    )
    mcp: str = QUERIES.option(
        types.choice("read", "sql", "off"),
        "read",
        "Whether `/mcp` serves read-only tools to coding agents. They need the same role as other queries. `sql` adds "
        "a tool that runs SQL, which needs the role admin.",
    )

    alerting: bool = ALERTING.option(
        types.SWITCH,
        True,
        "Evaluate alert rules, send notifications and serve the APIs of alerting. Of all processes that share a "
        "ClickHouse server, one evaluates at a time.",
    )
    alerting_file: Path | None = ALERTING.option(
        types.READABLE_FILE,
        None,
        "YAML file that names rule files and receivers. Changes of all these files are reloaded within seconds. "
        "Without it, built-in rules report incidents in the web UI and the log.",
    )
    receiver_targets: tuple[str, ...] = ALERTING.option(
        access_types.TARGETS,
        (),
        "The only addresses that receivers from the web UI or the API may call. Without it, they may call all but "
        "link-local addresses, and with `access: required` neither loopback nor private networks.",
    )

    checks_file: Path | None = MONITORS.option(
        types.READABLE_FILE,
        None,
        "YAML file with checks for agents. All processes of a store need the same file. Changes are reloaded within "
        "seconds.",
    )
    local_agent: bool = MONITORS.option(
        types.SWITCH,
        True,
        "Let `spanhouse up` start an agent in the location `local` once a check may run there.",
    )
    member: str | None = MONITORS.option(types.TEXT, None, "Name of this instance in `members`.")
    members: tuple[tuple[str, str], ...] = MONITORS.option(
        MEMBERS,
        (),
        "Instances with separate stores that elect a primary, in failover order, each with the URL of its `otlp_http`. "
        "Only the primary sends notifications.",
    )
    members_key_file: Path | None = MONITORS.option(
        types.READABLE_FILE, None, "File with the key that all `members` share."
    )
    upstream: tuple[str, ...] = MONITORS.option(
        types.HTTP_URLS,
        (),
        "Collectors of the upstream tier, which get histograms. The first that accepts is used.",
    )
    upstream_key_file: Path | None = MONITORS.option(types.READABLE_FILE, None, "File with the API key for `upstream`.")
    upstream_tenant: str = MONITORS.option(types.TENANT, "default", "Tenant whose data is sent upstream.")
    upstream_metrics: tuple[str, ...] = MONITORS.option(
        types.METRIC_PATTERNS,
        ("system.*", "check.*", "spanhouse.agent.*", "service.*"),
        "Metrics to send upstream. `service.duration` and `service.errors` are computed from spans.",
    )
    upstream_interval: float = MONITORS.option(
        types.PERIOD, 60.0, "Time that a histogram covers. The state of the fleet and noise are sent every minute."
    )
    upstream_group_by: tuple[str, ...] = MONITORS.option(
        types.GROUPING, ("default",), "Attributes by which metrics are sent upstream, besides region and zone."
    )
    upstream_min_nodes: int = MONITORS.option(
        types.count(1), 5, "Zones and regions with fewer hosts are sent upstream as part of the next larger group."
    )
    upstream_withhold: bool = MONITORS.option(
        types.SWITCH, False, "Send no group upstream that has fewer than `upstream_min_nodes` contributors."
    )
    upstream_noise: tuple[tuple[str, float, float], ...] = MONITORS.option(
        types.NOISE, (), "Metrics that are sent upstream only as a total with noise. Needs OpenDP."
    )
    upstream_link: str | None = MONITORS.option(
        types.HTTP_URL, None, "URL of this instance's web UI, to which the upstream tiers link."
    )

    log_level: str = OPERATION.option(
        types.choice("debug", "info", "warning", "error"),
        "info",
        "Minimum severity of log messages, which are written to standard error.",
    )
    log_format: str = OPERATION.option(
        types.choice("text", "json"), "text", "Format of log messages: a line of text or a JSON object each."
    )
    edge_lookback: float = OPERATION.option(
        types.duration(60.0, 43_200.0),
        900.0,
        "Maximum time between a client span and the start of its server span, or between their arrivals if a clock "
        "is wrong, in whole minutes. Larger values read more data. The service map reports the share of calls that "
        "were matched. Must be equal on collectors and query services.",
    )

    self_tracing: bool = OPERATION.option(
        types.SWITCH, True, "Record traces of Spanhouse itself under the tenant `_spanhouse`."
    )
    self_tracing_endpoint: str | None = OPERATION.option(
        types.HTTP_URL,
        None,
        "OTLP/HTTP endpoint to send these traces to instead of storing them; `/v1/traces` is appended.",
    )
    self_metrics: bool = OPERATION.option(
        types.SWITCH,
        True,
        "Store the metrics of Spanhouse itself, which `/metrics` shows, under the tenant `_spanhouse`.",
    )
    self_metrics_endpoint: str | None = OPERATION.option(
        types.HTTP_URL,
        None,
        "OTLP/HTTP endpoint to send these metrics to instead of storing them; `/v1/metrics` is appended.",
    )
    self_metrics_interval: float = OPERATION.option(
        types.duration(1.0, 3600.0), 60.0, "Interval at which these metrics are stored or sent."
    )
    secrets_lost_key: str | None = OPERATION.option(
        types.TEXT, None, "Id of a lost key. The start deletes the receivers and checks that this key has encrypted."
    )
    shutdown_timeout: float = OPERATION.option(
        types.duration(0.5, 600.0),
        5.0,
        "Time limit of a shutdown after SIGTERM or Ctrl-C. Data that is not stored by then is stored after the next "
        "start.",
    )

    chosen_options: frozenset[str] = field(default=frozenset(), compare=False)
    """The names of the options that a flag, a variable or the file has set. This is no option itself."""
    retention_cutoffs: Mapping[str, int] = field(default_factory=dict, compare=False)
    """See `Retention.cutoffs`. They come from the store, so this is no option either."""
    restored_rows: Mapping[str, int] = field(default_factory=dict, compare=False)
    """See `Retention.restored`, which also comes from the store."""

    @property
    def embedded(self) -> bool:
        """Whether data is stored in the ClickHouse engine inside this process, not on a ClickHouse server."""
        return self.store == "embedded"

    @property
    def exposes_api(self) -> bool:
        """Whether other machines can reach the query API without a client certificate."""
        addresses = (address for address in (self.http, self.jaeger_grpc) if address)
        return self.tls_client_ca is None and not all(address.is_loopback for address in addresses)

    @property
    def senders_need_credentials(self) -> bool:
        return self.sender_access == "required" or self.keys_file is not None


OPTIONS = {each.name: Option(each.name, **each.metadata) for each in fields(Settings) if each.metadata}


def options_in(group: str) -> list[str]:
    return [name for name, definition in OPTIONS.items() if definition.group == group]
