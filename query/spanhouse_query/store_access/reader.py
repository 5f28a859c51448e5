"""ClickHouse queries of one API request, and the metadata about them in the response."""

import time
from collections.abc import Awaitable, Callable, Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Literal

from opentelemetry import trace
from pydantic import BaseModel, Field
from spanhouse_calls.qualified_names import is_qualified
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_NS, SECOND_NS
from spanhouse_runtime.unstored_data import Unstored
from spanhouse_storage import QueryPool, Retention, Store
from spanhouse_storage.cluster.layout import MAX_REPLICA_DELAY
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.engine.write_counts import facts_of

from spanhouse_query.store_access.damage import DamagedData, summarize_damage
from spanhouse_query.store_access.expiry import DataKind, describe_expiry, describe_imports, expiry_by_age
from spanhouse_query.store_access.free_memory import require_memory
from spanhouse_query.store_access.inexact_calls import InexactCalls
from spanhouse_query.store_access.query_cache import QueryCache, TenantCache
from spanhouse_query.store_access.tiers import MINUTE_TIER, TierName, finest_tier
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange, format_instant
from spanhouse_query.tracer import tracer

_NOTABLE_WIDENING = 1.1  # a month that begins some minutes earlier needs no warning

WITHIN_SHARD = "/* within one shard */"
"""In a statement, this lets each shard run the subqueries on its own rows. See `keep_on_shards`."""
ALL_ENVIRONMENTS = "/* all environments */"
"""In a statement, this shows the rows of all environments, as whole traces need. Its own conditions must select."""

_ARRIVALS: dict[DataKind, str] = {"spans": "arrivals", "logs": "log_arrivals"}
_IMPORTS_SQL = """
SELECT toUnixTimestamp(min(minute)) AS first, toUnixTimestamp(max(minute)) AS last
FROM %s
WHERE tenant = {tenant:String} AND minute < toDateTime({cutoff:UInt32}, 'UTC')
HAVING count() > 0
"""
_NEWEST = "toUnixTimestamp64Milli(max(last_seen)) AS newest"
_IS_RECENT_SENDER = "tenant = {tenant:String} AND last_seen >= fromUnixTimestamp64Milli({since:Int64}, 'UTC')"
_FROM_RESOURCES = f"FROM resources WHERE {_IS_RECENT_SENDER}"
_NEWEST_SQL = f"SELECT {_NEWEST} FROM %s WHERE {_IS_RECENT_SENDER}"
_SERVICES = "SELECT groupUniqArray(service::String) FROM red_1d WHERE tenant = {tenant:String}"
_DATABASES = "SELECT groupUniqArray(name) FROM database_names WHERE tenant = {tenant:String}"
_NODE_NAMES_SQL = f"SELECT {_NEWEST}, ({_SERVICES}) AS services, ({_DATABASES}) AS databases {_FROM_RESOURCES}"
# Maps are returned as pairs, because a key may occur twice.
_JSON_SETTINGS = {
    "output_format_json_map_as_array_of_tuples": 1,
    "output_format_json_named_tuples_as_objects": 0,
    "output_format_json_quote_64bit_integers": 0,
    "output_format_json_validate_utf8": 1,
    # Most results are so small that starting threads costs more than formatting them.
    "output_format_parallel_formatting": 0,
}
_PARSED_JSON_GROWTH = 8
_MAX_HINTS = 10
_INCOMPLETE = "The answer is incomplete, because acknowledged data of this tenant still waits to be stored."
SMALL_READ: Settings = {
    "max_threads": 1,
    "local_filesystem_read_method": "pread",
    "load_marks_asynchronously": 0,
    "merge_tree_use_prefixes_deserialization_thread_pool": 0,
    "enable_multiple_prewhere_read_steps": 0,
}
"""Settings for a query of a few granules, for which handing work to other threads costs more than doing it."""


@dataclass(frozen=True, slots=True)
class NodeNames:
    """Names of services and databases, which are nodes of the service map.

    services: names of all services that ever sent a span. databases: stored names of databases, with their addresses.
    qualified: stored names of other peers, with their brokers or namespaces.
    """

    services: frozenset[str]
    databases: frozenset[str]
    qualified: frozenset[str] = frozenset()


class RangeAnswer(BaseModel):
    """A time range. Both ends are nanoseconds since 1970, as strings."""

    from_: str = Field(alias="from", serialization_alias="from", description="Start of the range.")
    to: str = Field(description="End of the range.")


def format_range(time_range: TimeRange) -> RangeAnswer:
    return RangeAnswer(**{"from": str(time_range.start), "to": str(time_range.end)})


class EstimatedRange(RangeAnswer):
    """A time range whose calls are estimated. Both ends are nanoseconds since 1970, as strings."""

    share: float = Field(description="Share of the traces that were matched.")


class Sampling(BaseModel):
    """How many spans were stored, and how many there were before sampling (`ot=th` in the tracestate)."""

    stored: int = Field(description="Stored spans or calls.")
    adjusted: int = Field(description="Estimated number before sampling.")


def summarize_sampling(stored_spans: int, all_spans: float) -> Sampling | None:
    """Return the numbers of spans after and before sampling, or None if no span was sampled."""
    return None if abs(all_spans - stored_spans) < 0.5 else Sampling(stored=stored_spans, adjusted=round(all_spans))


class FilterHint(BaseModel):
    """Advice about a filter."""

    type: Literal["reading", "unknown_attribute"] = Field(
        description="reading: which of two meanings a part has. unknown_attribute: why the result is empty."
    )
    parameter: str = Field(description="The request parameter with the filter.")
    message: str = Field(description="The advice as text for people.")
    suggestions: list[str] = Field(description="Whole filters with the other meaning, or with names that exist.")


class Meta(BaseModel, coerce_numbers_to_str=True):
    """How the response was computed, and how complete it is."""

    rows_read: int = Field(description="Rows that ClickHouse read.")
    elapsed_ms: float = Field(description="Milliseconds between the request and its response.")
    freshness: str | None = Field(
        description="When the newest stored data arrived, in nanoseconds since 1970; null if nothing is stored."
    )
    complete_until: str | None = Field(
        None,
        description="Set if acknowledged data is not stored yet: the answer has all that arrived before this time, in "
        "nanoseconds since 1970.",
    )
    delay_ms: int | None = Field(
        None,
        description="Set by a query service without a collector: for how long collectors gather data before they "
        "insert it. Their backlog, which it does not know, adds to this.",
    )
    truncated: bool = Field(description="Whether a limit left out results. Further pages do not count as left out.")
    effective: RangeAnswer | None = Field(None, description="The time range that was read, if it was widened.")
    completeness: float | None = Field(
        None,
        description="Share of the SERVER and CONSUMER spans with a parent whose parent is stored; 1 if there are none. "
        "Spans that wait for a new rollup of their minute lower it, because their calls are missing.",
    )
    tier: TierName | None = Field(
        None,
        description="The finest rollup that was read: minute, five_minutes, hour or day; raw if spans or matched calls "
        "were read instead.",
    )
    tiers: list[TierName] | None = Field(
        None,
        description="All rollups that were read. Coarser ones cover whole hours or days of the range and give the same "
        "sums.",
    )
    error: float | None = Field(
        None,
        description="Set if percentiles of metrics were estimated from sketches: the greatest relative error of the "
        "two values between which a percentile lies.",
    )
    kept_from: str | None = Field(
        None,
        description="Set if the range begins before the retention of the data that answers it, such as spans or logs: "
        "earlier data is deleted. Nanoseconds since 1970.",
    )
    warnings: list[str] | None = Field(
        None,
        description="Set if data has expired or is late, or only coarser rollups remain: what this means, for people.",
    )
    hints: list[FilterHint] | None = Field(
        None, description="Set if a filter has two readings, or finds nothing and names an attribute that no data has."
    )
    refused: str | None = Field(None, description="Set if points of the metric were dropped because of `max_series`.")
    damage: DamagedData | None = Field(None, description="Set if the result may lack data, because files are damaged.")
    sampling: Sampling | None = Field(
        None,
        description="Set if spans were sampled. Counts, rates, ratios and percentiles are then weighted to estimate "
        "the traffic before sampling; the n of latencies remains the number of stored values. On service maps, this "
        "counts calls, not requests.",
    )
    live: RangeAnswer | None = Field(
        None, description="The end of the range that is not rolled up yet. Its calls were matched for this request."
    )
    left_out: RangeAnswer | None = Field(
        None,
        description="Set if the end of the range has too many calls to match them for this request. They are missing "
        "and appear once they are rolled up, within about two minutes.",
    )
    estimated: EstimatedRange | None = Field(
        None,
        description="Set if calls are estimated from a sample of traces: the newest ones until they are rolled up, or "
        "all of a large map with `q` or `group_by`, or of a topology. Waits in queues are unknown, and rare edges and "
        "messages that waited long may be missing.",
    )
    waiting: int | None = Field(
        None,
        description="Set if calls to hosts ended in the last seconds: how many are left out until it is known whether "
        "a service received them.",
    )
    without_environment: int | None = Field(
        None,
        description="Set if calls are left out that may belong to the requested environment: how many. Their service "
        "runs in several, and they were stored without one.",
    )
    rolled_up: str | None = Field(
        None,
        description="For the part before `live`: spans that arrived before this time are rolled up, later ones follow "
        "within seconds. Nanoseconds since 1970.",
    )

    @property
    def has_estimated_counts(self) -> bool:
        return self.sampling is not None or self.estimated is not None


class Reader:
    """Runs the ClickHouse queries of one API request. All queries can use the tenant as {tenant:String}.

    ClickHouse hides the rows of other tenants from them. This is a second defence: each query has its own condition.
    It also hides the rows of other environments than `environment`, if that is set, and queries can use it as
    {environment:String}. Rows without one stay visible, because a trace needs its sidecars and a service its hosts.
    `build_span_filter`, `build_log_filter` and `RequestView` leave these out of what they select.

    now: time of the request, in nanoseconds since 1970.
    retention: how long data is stored. Without it, nothing expires by its age.
    points_start: time before which metric points may be deleted, in milliseconds since 1970.
    minutes_start, hours_start: the same for their rollups by one and five minutes, and by hour.
    spans_start: time before which spans may be deleted, in nanoseconds since 1970.
    pool: the database clients to use instead of `store.queries`. cache: the results of earlier requests.
    time_range: of the request, for `find_damage`.
    inexact_calls: of all edges that were read. The metadata, warnings and rules report them.
    """

    __slots__ = ("__dict__", "environment")  # see `in_environment`

    def __init__(
        self,
        store: Store,
        tenant: str,
        now: int,
        *,
        retention: Retention | None = None,
        pool: QueryPool | None = None,
        cache: QueryCache | None = None,
    ) -> None:
        self.store = store
        self._deletions = store.deletions  # so that a running request cannot cache deleted data for later ones
        self._pool = pool
        self._cache = cache or QueryCache()
        self._request_cache = QueryCache()
        self.id = object()  # as the version of a cache entry that lasts for one request
        self.tenant = tenant
        self.environment: str | None = None
        self.now = now
        self._retention = retention
        self._imports_start: dict[DataKind, int] = {}
        self.points_start = self.kept_from("points") // MILLISECOND_NS
        self.minutes_start = retention.kept_from("minutes", now) // MILLISECOND_NS if retention else 0
        self.hours_start = retention.kept_from("hours", now) // MILLISECOND_NS if retention else 0
        self.spans_start = self.complete_from("spans")
        self.warnings: list[str] = []
        self.complete_until: int | None = None
        self.delay_ms: int | None = None
        self._expired_before: int | None = None
        self.time_range = TimeRange(0, MAX_STORED_TIME)
        self.rows_read = 0
        self.tiers_read: list[TierName] = []
        self.estimate_error: float | None = None
        self.refusal: str | None = None
        self.inexact_calls: InexactCalls | None = None
        self._hints: list[FilterHint] = []
        self._start_time = time.perf_counter()
        self._newest: dict[str, int] = {}

    def in_environment(self, name: str | None) -> Reader:
        """Return a reader of one environment, or of all. Both share all else, such as the warnings of the request."""
        reader = object.__new__(Reader)
        reader.__dict__, reader.environment = self.__dict__, name or None
        return reader

    @property
    def unfiltered(self) -> Reader:
        """The reader of all environments."""
        return self.in_environment(None)

    def shows(self, environments: Collection[str]) -> bool:
        """Return whether something outside the tables of telemetry is visible, such as an alert or a host."""
        return not self.environment or self.environment in environments or not any(environments)

    @property
    def pool(self) -> QueryPool:
        return self._pool or self.store.queries

    @property
    def cache(self) -> TenantCache:
        store = self.store
        lag = MAX_REPLICA_DELAY if store.layout.is_cluster else 0
        # `promote` changes the engine, and then adds old rows that no version of an entry reflects.
        scope = self.tenant, self.environment, store.inserter, store.history_since, self._deletions
        filter_tables = [facts_of("resources"), facts_of("log_resources")] if self.environment else []
        return TenantCache(self._cache, store, scope, self.now, lag, filter_tables)

    @property
    def size_cutoff(self) -> int:
        """The time before which `max_data_size` has deleted spans and logs, in nanoseconds since 1970, or 0."""
        return self.store.size_cutoff * 10**9

    @property
    def all_warnings(self) -> list[str]:
        """The warnings for responses without `Meta`, which has its own fields for inexact calls."""
        return [*self.warnings, *([self.inexact_calls.message] if self.inexact_calls else [])]

    @property
    def is_incomplete(self) -> bool:
        """Whether the answer lacks acknowledged data because of a backlog."""
        return _INCOMPLETE in self.warnings

    @property
    def freshness_headers(self) -> dict[str, str]:
        """The fields `complete_until` and `delay_ms` of `Meta`, for responses without it."""
        values = {"X-Spanhouse-Complete-Until": self.complete_until, "X-Spanhouse-Delay-Ms": self.delay_ms}
        return {name: str(value) for name, value in values.items() if value is not None}

    @property
    def elapsed(self) -> float:
        """Seconds since the request began."""
        return time.perf_counter() - self._start_time

    async def rows(self, sql: str, parameters: Mapping[str, Any] | None = None, /, **more: Any) -> list[dict[str, Any]]:
        """Run a query with bound parameters and return its rows."""
        return await self._rows(sql, {**self._selection, **(parameters or {}), **more}, self.tenant)

    async def cached_rows(self, tables: Sequence[str], sql: str, **parameters: Any) -> list[dict[str, Any]]:
        """Run a query of some tables, unless its result is cached. On a server, it is cached for this request."""
        return await self._read_cached((sql, repr(parameters)), partial(self.rows, sql, parameters), tables)

    async def few_rows(self, sql: str, parameters: Mapping[str, Any]) -> list[dict[str, Any]]:
        """Run a query like `rows`, with the settings SMALL_READ."""
        return await self.rows_with(SMALL_READ, sql, parameters)

    async def rows_with(self, settings: Settings, sql: str, parameters: Mapping[str, Any]) -> list[dict[str, Any]]:
        """Run a query like `rows`, with some settings of ClickHouse."""
        return await self._rows(sql, {**self._selection, **parameters}, self.tenant, settings)

    async def rows_of_all_tenants(self, sql: str) -> list[dict[str, Any]]:
        """Run a query that sees all tenants. The caller decides who may see its result."""
        return await self._rows(sql, {}, None)

    async def raw(
        self, sql: str, *, output: str, settings: Mapping[str, str | int | float] | None = None, **parameters: Any
    ) -> bytes:
        """Run a query and return its result in the ClickHouse format `output`."""
        parameters = self._selection | parameters
        settings = {**(settings or {}), **_subquery_settings(sql)}
        with tracer.start_as_current_span("SELECT", kind=trace.SpanKind.CLIENT, attributes=_span_attributes(sql)):
            answer = await self.pool.raw(
                sql, parameters, self.tenant, output=output, environment=self._environment_of(sql), settings=settings
            )
        require_memory(len(answer))
        return answer

    async def json_lines(self, sql: str, *, settings: Settings | None = None, **parameters: Any) -> list[bytes]:
        """Run a query and return each row as a JSON array. For many rows, this is faster than `rows`."""
        settings = {**_JSON_SETTINGS, **(settings or {})}
        answer = await self.raw(sql, output="JSONCompactEachRow", settings=settings, **parameters)
        require_memory(len(answer) * _PARSED_JSON_GROWTH)
        lines = answer.splitlines()
        self.rows_read += len(lines)
        return lines

    def record_tier(self, name: TierName) -> None:
        """Remember that a rollup was read, for the metadata of the response."""
        if name not in self.tiers_read:
            self.tiers_read = sorted([*self.tiers_read, name], key=literals(TierName).index)

    def complete_from(self, kind: DataKind) -> int:
        """Return the time before which some data may be deleted, by its age or for space, in nanoseconds since 1970."""
        by_age = expiry_by_age(kind, self._retention, self.now) if self._retention else 0
        return max(by_age, self._deleted_by_size(kind))

    def kept_from(self, kind: DataKind) -> int:
        """Return the time from which to read some data. Only imports make it earlier than `complete_from`."""
        return self._imports_start.get(kind, self.complete_from(kind))

    async def include_imports(self, start: int) -> None:
        """Move `kept_from` back to the spans and logs that were imported after their retention was raised.

        A period of 7 days has deleted February, and is raised to 90 days. Then spans of February 10 to 12 arrive. A
        request that starts before their end reads from February 10. One that starts later finds February expired.
        """
        for kind, table in _ARRIVALS.items():
            if self._retention is None or kind not in self._retention.cutoffs:
                continue
            period_start = max(
                replace(self._retention, cutoffs={}).kept_from(kind, self.now), self._deleted_by_size(kind)
            )
            cutoff = self.complete_from(kind)
            if max(start, period_start) >= cutoff:
                continue
            rows = await self.cached_rows([table], _IMPORTS_SQL % table, cutoff=cutoff // MINUTE_NS * 60)
            if rows and max(start, period_start) < rows[0]["last"] * SECOND_NS + MINUTE_NS:
                self._imports_start[kind] = max(period_start, rows[0]["first"] * SECOND_NS)

    def note_expiry(self, kind: DataKind, start: int) -> int | None:
        """Let the response say so if some data after `start` may be deleted, and then return `kept_from`."""
        kept_from, complete_from = self.kept_from(kind), self.complete_from(kind)
        if max(start, kept_from) < complete_from:
            self.warn(describe_imports(kind, complete_from))
        if not kept_from or start >= kept_from:
            return None
        self._expired_before = max(kept_from, self._expired_before or 0)
        self.warn(describe_expiry(kind, kept_from, is_by_size=kept_from == self._deleted_by_size(kind)))
        return kept_from

    def note_unstored(self, unstored: Unstored) -> None:
        """Let the response say so if it lacks acknowledged data."""
        if unstored.since is not None:
            self.complete_until = min(unstored.since, self.complete_until or unstored.since)
        if unstored.is_overdue:
            self.warn(_INCOMPLETE)

    def warn(self, text: str) -> None:
        """Remember a sentence for the warnings of the response. Each API has its own place for them."""
        if text not in self.warnings:
            self.warnings.append(text)

    def record_estimate_error(self, error: float) -> None:
        """Remember the relative error of estimated values, for the metadata of the response."""
        self.estimate_error = error

    def record_inexact_calls(self, calls: InexactCalls | None) -> None:
        if calls:
            self.inexact_calls = calls.join(self.inexact_calls or calls)

    def add_hint(self, hint: FilterHint) -> None:
        """Remember advice about a filter, for the metadata of the response."""
        if hint not in self._hints and len(self._hints) < _MAX_HINTS:
            self._hints.append(hint)

    def find_damage(self, *other_ranges: TimeRange) -> DamagedData | None:
        """Return the damage that can make the data of the request's range, or of other ones, incomplete."""
        ranges = (self.time_range, *other_ranges)
        return self._find_damage(min(each.start for each in ranges), max(each.end for each in ranges))

    def _find_damage(self, start_ns: int, end_ns: int) -> DamagedData | None:
        start, end = start_ns // SECOND_NS, end_ns // SECOND_NS + 1
        return summarize_damage([damage for damage in self.store.damage.entries if damage.affects(start, end)])

    def warn_of_damage(self, start: int | None = None, end: int | None = None) -> None:
        """Let a response without `Meta` say so if damage can make the data of a range incomplete."""
        if damage := self._find_damage(start or 0, end or MAX_STORED_TIME):
            self.warn(damage.message)

    async def freshness(self, resources: str = "resources") -> int:
        """Return when the newest stored data arrived, in milliseconds since 1970. Later calls return the same time.

        resources: the table with the senders of this data.
        """
        if resources not in self._newest:
            load = partial(self.unfiltered._read_newest, _NEWEST_SQL % resources, resources)
            row = await self.unfiltered.cache.read(("freshness", resources), load, tables=[facts_of(resources)])
            self._newest[resources] = max(int(row["newest"]), self.store.newest_arrival(resources, self.tenant))
        return self._newest[resources]

    async def fetch_node_names(self) -> NodeNames:
        """Return the names of all services and databases. The query also fetches the time that `freshness` returns."""

        async def load() -> NodeNames:
            row = await self._read_newest(_NODE_NAMES_SQL, "resources")
            if not self.environment:
                self._newest.setdefault("resources", int(row["newest"]))
            qualified = frozenset(filter(is_qualified, row["databases"]))
            return NodeNames(frozenset(row["services"]), frozenset(row["databases"]) - qualified, qualified)

        return await self._read_cached("node names", load, [facts_of("red_1d"), "database_names"])

    async def meta(
        self, *, truncated: bool = False, tiers: Sequence[TierName] = (), resources: str = "resources", **others: Any
    ) -> Meta:
        """Return the metadata of the response. Call this method after the last query of the request.

        resources: see `freshness`. others: other fields of Meta, in which time ranges are formatted.
        """
        newest = await self.freshness(resources)
        tiers = tiers or self.tiers_read
        ranges = {name: value for name, value in others.items() if isinstance(value, TimeRange)}
        if (calls := self.inexact_calls) and calls.share:
            others["estimated"] = format_range(calls.minutes).model_dump(by_alias=True) | {"share": calls.share}
        elif calls:
            ranges["left_out"], truncated = calls.minutes, True
        if effective := ranges.get("effective"):
            self._warn_of_widening(effective)
        others["kept_from"] = others.get("kept_from") or self._expired_before
        others |= {name: format_range(value) for name, value in ranges.items()}
        return Meta(
            rows_read=self.rows_read,
            elapsed_ms=round(self.elapsed * 1000, 3),
            freshness=str(newest * 1_000_000) if newest else None,
            complete_until=str(self.complete_until) if self.complete_until else None,
            delay_ms=self.delay_ms,
            truncated=truncated,
            tier=tiers[0] if tiers else None,
            tiers=list(tiers) or None,
            error=self.estimate_error,
            hints=list(self._hints) or None,
            refused=self.refusal,
            warnings=list(self.warnings) or None,
            damage=self.find_damage(*ranges.values()),
            **others,
        )

    @property
    def _selection(self) -> dict[str, Any]:
        return {"tenant": self.tenant} | ({"environment": self.environment} if self.environment else {})

    def _environment_of(self, sql: str) -> str | None:
        return None if ALL_ENVIRONMENTS in sql else self.environment

    def _warn_of_widening(self, effective: TimeRange) -> None:
        """Say so if an answer is for a much longer range than requested, because the finer rollups have expired."""
        requested = self.time_range
        if set(self.warnings) - {_INCOMPLETE} or not self._retention:  # queries of metrics have said it already
            return
        tier = finest_tier(requested.start, self._retention, self.now)
        is_much_longer = effective.end - effective.start > (requested.end - requested.start) * _NOTABLE_WIDENING
        if tier is not MINUTE_TIER and is_much_longer:
            times = f"{format_instant(effective.start)} to {format_instant(effective.end)}"
            self.warn(f"Only rollups by {tier.name} remain of this time, so the answer is for {times}.")

    def _deleted_by_size(self, kind: DataKind) -> int:
        if kind == "points":
            return self.store.points_deleted_before(self.now // SECOND_NS) * SECOND_NS
        return self.size_cutoff if kind in ("spans", "logs") else 0

    async def _read_cached[T](self, key: Hashable, load: Callable[[], Awaitable[T]], tables: Sequence[str]) -> T:
        if self.store.write_count(*tables) is None:
            return await replace(self.cache, shared=self._request_cache).read(key, load, version=self.id)
        return await self.cache.read(key, load, tables=tables)

    async def _read_newest(self, sql: str, resources: str) -> dict[str, Any]:
        """Run a query for the newest arrival. It skips the senders that were last seen before its previous result."""
        key = "newest arrival", resources
        since = self.cache.get(key, int) or 0
        (row,) = await self.rows(sql, since=since)
        if row["newest"] < since:  # that sender has expired, or this replica lacks it
            (row,) = await self.rows(sql, since=0)
        self.cache.put(key, int(row["newest"]))
        return row

    async def _rows(
        self, sql: str, parameters: Mapping[str, Any], tenant: str | None, settings: Settings | None = None
    ) -> list[dict[str, Any]]:
        settings = {**(settings or {}), **_subquery_settings(sql)}
        with tracer.start_as_current_span("SELECT", kind=trace.SpanKind.CLIENT, attributes=_span_attributes(sql)):
            result = await self.pool.rows(
                sql, parameters, tenant, environment=self._environment_of(sql), settings=settings
            )
        require_memory()
        self.rows_read += result.rows_read
        return result.rows


def _subquery_settings(sql: str) -> dict[str, str]:
    return {"distributed_product_mode": "local"} if WITHIN_SHARD in sql else {}


def _span_attributes(sql: str) -> dict[str, str]:
    return {"db.system.name": "clickhouse", "db.query.text": sql}
