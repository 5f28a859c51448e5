"""What the rollups say about each service, and no single segment can know, such as whether it is only a sidecar.

Some spans are requests only as long as their service has no better ones, which are called their successors:

    spans                                              successors
    library calls                                      all other requests
    SERVER spans of a sidecar                          the application's spans for requests from outside

Suppose that `mailer` is a script that only sends CLIENT spans. On Wednesday, it becomes a server:

    red_1d                 Monday   Tuesday   Wednesday   Thursday
    class library          40       40        45          3
    class request          -        -         900         2,000

One statement finds the first day of both kinds of rows, for each service and environment. The first day of the
successors is the end of the others, so `libraries_until` is {"mailer": {"": Wednesday}}. `RequestDefinition` turns this
into SQL, and the days have 40, 40, 900 and 2,000 requests. Without successors, the end is NEVER. A service whose
successors were there from the first day has no entry, so the SQL for most stores has no list of services at all.

A further statement judges the methods that may be unmarked streams, if the first one has found any.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain, product
from typing import Any

from spanhouse_calls.unmarked_streams import MAY_BE_STREAM, unmarked_streams_sql
from spanhouse_runtime.units import DAY_NS, MINUTE_NS, SECOND_NS
from spanhouse_storage.engine.write_counts import facts_of
from spanhouse_storage.semantics.span_columns import ID_PLACEHOLDER, OTHER_NAMES

from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange

NEVER = (1 << 32) - 1
"""A time in unix seconds that is later than all others."""
OPERATION_HASH = "cityHash64(service, operation)"

# Built-in rules look back two days. All ranges within these days share their roles, and so their cached summaries.
_RECENT = 3 * DAY_NS
_MAX_AGE = MINUTE_NS
# As in budget.rs. With fewer names, `(id)` is a part of a real one, such as `findById(id)`.
_SMALLEST_BUDGET = 200

type _Row = Mapping[str, Any]
type ByEnvironment = Mapping[str, int]
"""The start of a day in unix seconds, or NEVER, for each environment."""


def _first_days(condition: str) -> str:
    return f"minMapIf(map(environment::String, toUInt32(day)), {condition})"


# An application shows the requests that its sidecar passes on.
_IS_FROM_SIDECAR = """workload = ''
    AND (kind = 'server' OR kind != 'consumer' AND class IN ('request', 'stream') AND entry_type = 'remote')"""
_IN_DAYS = """tenant = {tenant:String} AND day BETWEEN toDateTime({first:UInt32}) AND toDateTime({last:UInt32})
    AND toStartOfMonth(day) >= toStartOfMonth(toDateTime({first:UInt32}, 'UTC'))"""
_STREAMS_SQL = unmarked_streams_sql("{first:UInt32}", "{last:UInt32}") + "ORDER BY service, operation"
_SQL = f"""
SELECT
    service::String AS name,
    max(workload)::String AS workload_name,
    {_first_days("workload != ''")} AS sidecar_days,
    {_first_days("class = 'library'")} AS library_days,
    {_first_days("class IN ('request', 'stream')")} AS request_days,
    {_first_days(_IS_FROM_SIDECAR)} AS server_days,
    groupUniqArrayIf({OPERATION_HASH}, corrections > 0) AS corrected,
    max(class IN ('request', 'stream', 'library') AND workload = '') AS has_own_requests,
    max(class = 'stream') AS has_streams,
    max({MAY_BE_STREAM}) AS has_long_calls,
    max(operation = '{OTHER_NAMES}' OR request = '{OTHER_NAMES}' OR position(operation, '{ID_PLACEHOLDER}') > 0)
        AND uniq(operation) + uniq(request) >= {_SMALLEST_BUDGET} AS is_over_budget
FROM red_1d
WHERE {_IN_DAYS}
GROUP BY name
ORDER BY name
"""


@dataclass(frozen=True, slots=True)
class Roles:
    """Facts about the services of a tenant, by their stored names.

    workloads: the workload of each sidecar. It is the sidecar's own name if its application has that name too.
    sidecars_until: the sidecars that stand for their workload, with the time at which that began to send SERVER spans.
    libraries_until: the services whose library calls are requests, with the time at which they got others.
    unmarked_streams: the services and RPC methods that are streams, although their spans do not say so.
    over_budget: the services that had more span names than their budget.
    corrected_operations: OPERATION_HASH of those with rows that take back earlier ones.
    """

    workloads: Mapping[str, str]
    sidecars_until: Mapping[str, ByEnvironment]
    libraries_until: Mapping[str, ByEnvironment]
    unmarked_streams: Sequence[tuple[str, str]]
    over_budget: frozenset[str]
    has_streams: bool
    corrected_operations: Sequence[int]

    def is_sidecar(self, service: str) -> bool:
        """Return whether only a sidecar has this name."""
        return self.workloads.get(service, service) != service

    def stand_ins(self, workload: str) -> list[str]:
        """Return the names of the sidecars that stand for a workload."""
        return [name for name in self.sidecars_until if self.workloads[name] == workload]


async def read_roles(reader: Reader, time_range: TimeRange, *, may_be_old: bool = False) -> Roles:
    """Return the roles in the days of a range, and in the day before and after them. A request reads them only once.

    may_be_old: whether those of the same minute are enough. Roles rarely change.
    """
    days = _select_days(time_range, reader.now)
    moment = reader.now // _MAX_AGE if may_be_old else reader.id

    return await reader.cache.read(("recent roles", days, may_be_old), lambda: _load(reader, days), version=moment)


def _select_days(time_range: TimeRange, now: int) -> TimeRange:
    """Return a range whose ends are the first and the last day."""
    start, end = time_range.start - DAY_NS, min(time_range.end, now) + DAY_NS
    if end >= now - _RECENT:
        start, end = min(start, now - _RECENT), now + DAY_NS
    start, end = (min(max(0, time), MAX_STORED_TIME - 1) // DAY_NS * DAY_NS for time in (start, end))
    return TimeRange(start, end)


async def _load(reader: Reader, days: TimeRange) -> Roles:
    parameters = {"first": days.start // SECOND_NS, "last": days.end // SECOND_NS}

    async def read_services() -> tuple[Roles, bool]:
        rows = await reader.few_rows(_SQL, parameters)
        return _find_roles({row["name"]: row for row in rows}), any(row["has_long_calls"] for row in rows)

    async def read_streams() -> list[tuple[str, str]]:
        return [(row["service"], row["operation"]) for row in await reader.few_rows(_STREAMS_SQL, parameters)]

    # With `tables`, an idle process would read again each minute.
    cache, count = reader.cache, reader.store.write_count
    roles, has_long_calls = await cache.read(("roles", days), read_services, version=count(facts_of("red_1d")))
    if has_long_calls and (streams := await cache.read(("streams", days), read_streams, version=count("red_1d"))):
        return replace(roles, unmarked_streams=streams, has_streams=True)
    return roles


def _find_roles(services: Mapping[str, _Row]) -> Roles:
    workloads = {
        name: name if row["has_own_requests"] else row["workload_name"]
        for name, row in services.items()
        if row["workload_name"]
    }
    sidecars_until = {}
    request_days = defaultdict(list, {name: [row["request_days"]] for name, row in services.items()})
    for name, workload in workloads.items():
        sidecar_days = services[name]["sidecar_days"]
        server_days = [services[workload]["server_days"]] if workload in services else []
        if until := _find_ends(sidecar_days, server_days):
            sidecars_until[name] = until
            request_days[workload].append({key: day for key, day in sidecar_days.items() if day < until[key]})

    libraries_until = {
        name: until for name, row in services.items() if (until := _find_ends(row["library_days"], request_days[name]))
    }
    return Roles(
        workloads=workloads,
        sidecars_until=sidecars_until,
        libraries_until=libraries_until,
        unmarked_streams=[],
        over_budget=frozenset(name for name, row in services.items() if row["is_over_budget"]),
        has_streams=any(row["has_streams"] for row in services.values()),
        corrected_operations=sorted(chain.from_iterable(row["corrected"] for row in services.values())),
    )


def _find_ends(first_days: ByEnvironment, successors: Sequence[ByEnvironment]) -> ByEnvironment:
    """Return when successors replace some spans in each environment, or nothing if these spans never count.

    Spans without an environment, as most sidecars send them, may belong to each.
    """
    ends = dict.fromkeys(sorted(first_days), NEVER)
    for environment, days in product(first_days, successors):
        for other, day in days.items():
            if environment == other or not environment or not other:
                ends[environment] = min(ends[environment], day)
    return ends if any(day < ends[environment] for environment, day in first_days.items()) else {}
