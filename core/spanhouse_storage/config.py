"""Configuration of the database: engine, query limits, and how long data is stored."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from spanhouse_runtime.units import DAY_NS, DAY_S, SECOND_NS

from spanhouse_storage.secret_keys import SecretKeys

MIB = 1 << 20


@dataclass(frozen=True, slots=True, kw_only=True)
class QueryLimits:
    """Limits for the resources that a database query may use. ClickHouse enforces them.

    seconds: duration of the query. memory: bytes of memory. threads: number of CPU cores.
    rows: number of rows that may be read before filtering; 0 means no limit.
    """

    seconds: float = 10.0
    memory: int = 400 * MIB
    rows: int = 0
    threads: int = 2

    def settings(self) -> dict[str, str | int | float]:
        """Return the ClickHouse settings. Grouping and sorting write to disk when they use half of the memory."""
        return {
            "max_execution_time": self.seconds,
            "max_memory_usage": self.memory,
            "max_rows_to_read": self.rows,
            "max_threads": self.threads,
            "max_bytes_before_external_group_by": self.memory // 2,
            "max_bytes_before_external_sort": self.memory // 2,
        }


@dataclass(frozen=True, slots=True, kw_only=True)
class ColdStorage:
    """A storage policy of a ClickHouse server, and its volume to which spans and logs move `after` so many seconds."""

    policy: str
    volume: str
    after: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Retention:
    """How many seconds data is stored; None means forever (docs/adr/0008).

    spans: for spans and traces. minutes, hours, days: for data that is summed up by minute, hour or day.
    Each period must be at least as long as the previous one.
    alerts: for the history of alerting, from when a version ends. It is independent of the other periods.
    audit: for the audit log, also independent. logs: for log records, also independent.
    important: for the copies of important traces and their log records. keeps_pins: whether pinned ones are exempt.
    shorter_points: for the metric points that have rollups, if they stay shorter than `minutes`.
    cold: where old spans and logs move. Without it, the tables keep their storage policy and their moves.
    cutoffs: by the name of a period, the unix seconds before which it had deleted data when it was raised.
    restored: by the name of a period, the unix seconds of its oldest row, while restored data is kept from expiring.
    """

    spans: int = 7 * DAY_S
    minutes: int = 30 * DAY_S
    hours: int = 365 * DAY_S
    days: int | None = None
    alerts: int = 90 * DAY_S
    audit: int = 365 * DAY_S
    logs: int = 7 * DAY_S
    important: int = 30 * DAY_S
    keeps_pins: bool = True
    shorter_points: int | None = None
    cold: ColdStorage | None = None
    cutoffs: Mapping[str, int] = field(default_factory=dict, hash=False)
    restored: Mapping[str, int] = field(default_factory=dict, hash=False)

    def kept_from(self, period: str, now: int) -> int:
        """Return the time before which the data of a period may be deleted, or 0. Times are unix nanoseconds."""
        seconds: int | None = getattr(self, period)
        by_age = 0 if seconds is None else now - seconds * SECOND_NS
        if period in self.restored:
            by_age = min(by_age, self.restored[period] * SECOND_NS)
        by_cutoff = min(self.cutoffs.get(period, 0) * SECOND_NS, now - DAY_NS)  # the clock may have been ahead
        return max(0, by_age, by_cutoff)

    @property
    def points(self) -> int:
        return self.shorter_points or self.minutes

    @property
    def spans_and_logs(self) -> int:
        return max(self.spans, self.logs)

    @property
    def logs_and_important(self) -> int:
        return max(self.logs, self.important)

    @property
    def days_and_important(self) -> int | None:
        return None if self.days is None or self.keeps_pins else max(self.days, self.important)


@dataclass(frozen=True, slots=True, kw_only=True)
class EmbeddedConfig:
    """ClickHouse engine inside this process. path: its data directory. memory: limit in bytes, including caches.

    saves_memory: whether the engine uses small buffers and returns freed memory soon, which costs CPU time.
    """

    path: Path
    memory: int = 1024 * MIB
    saves_memory: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerConfig:
    """Address and credentials of a ClickHouse server.

    url: `http[s]://host[:port]`, with the default port 8123 or 8443. connect_timeout: seconds. ca_cert: PEM file with
    the authority of the server's certificate, by default those of the system. verify: whether to check the certificate.
    is_replicated: whether the database must be that of a cluster. quorum: replicas that must confirm an insert of spans
    or points; by default two if the shard has at least three replicas, otherwise one.
    """

    url: str
    user: str = "default"
    password: str = field(default="", repr=False)
    database: str = "default"
    ca_cert: Path | None = None
    verify: bool = True
    connect_timeout: float = 5.0
    is_replicated: bool = False
    quorum: int | None = None


class SpanOverrides(NamedTuple):
    """What the operator declares about received spans.

    roles: patterns for `service:name`, each with `request`, `stream` or `none`. The first one that matches counts.
    weight_attribute: the attribute of spans or resources that says how many spans a sampled one represents.
    """

    roles: tuple[tuple[str, str], ...] = ()
    weight_attribute: str | None = None


NO_OVERRIDES = SpanOverrides()


@dataclass(frozen=True, slots=True, kw_only=True)
class StoreConfig:
    engine: EmbeddedConfig | ServerConfig
    query_clients: int = 4
    limits: QueryLimits = field(default_factory=QueryLimits)
    secret_keys: SecretKeys = field(default_factory=SecretKeys)
    span_overrides: SpanOverrides = NO_OVERRIDES
