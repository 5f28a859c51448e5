"""Environments and teams of services, from their resource attributes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_NS
from spanhouse_storage.span_columns import CLIENT_ERROR, HAS_FAILED

from spanhouse_query.filters.span_filter import IS_ENTRY_SPAN, MAX_DURATION
from spanhouse_query.services.rollups import RedSource
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, range_parameters

# The first attribute that a resource has counts.
_ENVIRONMENT = ("deployment.environment.name", "deployment.environment")
_TEAM = ("team", "team.name", "service.team", "service.owner.name", "service.owner", "owner", "k8s.pod.label.team")


def _first_of(keys: Sequence[str]) -> str:
    values = ", ".join(f"attributes['{key}']" for key in keys)
    return f"arrayFirst(value -> value != '', [{values}])"


ENVIRONMENT_SQL = _first_of(_ENVIRONMENT)

# Metrics of a service that is stored as namespace/name keep the plain name, which belongs to another service.
OWNERSHIP_SQL = f"""
WITH {ENVIRONMENT_SQL} AS environment, {_first_of(_TEAM)} AS owner, attributes['service.namespace'] AS namespace
SELECT
    service::String AS name,
    arraySort(groupUniqArray(environment)) AS environments,
    argMax(if(owner != '', owner, namespace), (owner != '', namespace != '', last_seen, id)) AS team
FROM resources
WHERE tenant = {{tenant:String}} AND last_seen >= fromUnixTimestamp64Milli({{since:Int64}}, 'UTC')
    AND concat(namespace, '/', service) NOT IN (
        SELECT service FROM resources WHERE tenant = {{tenant:String}} AND position(service, '/') > 0
    )
GROUP BY name
"""

# The rows that red_1m would have if only one environment sent spans.
_FROM_SPANS = f"""
    WITH least(duration, {MAX_DURATION})::UInt64 AS took, {CLIENT_ERROR} AS client_error
    SELECT
        toStartOfMinute(ts)::DateTime('UTC') AS start, service, name AS operation, kind, {IS_ENTRY_SPAN}::Bool AS entry,
        count() AS spans, sum(adjusted_count) AS requests, sumIf(adjusted_count, {HAS_FAILED}) AS errors,
        sum(took * adjusted_count) AS duration_sum, min(took) AS duration_min, max(took) AS duration_max,
        sumMap(map(if(took = 0, -32768, ceil(log2(took) * 32) - 1)::Int16, adjusted_count)) AS buckets,
        min(ts)::DateTime64(3, 'UTC') AS first_seen, max(ts)::DateTime64(3, 'UTC') AS last_seen,
        sumMapIf(map(client_error, adjusted_count), client_error != 0) AS client_errors
    FROM all_spans
    WHERE {SPANS_IN_RANGE} AND service IN {{shared:Array(String)}} AND resource_id IN (
        SELECT id FROM resources
        WHERE tenant = {{tenant:String}} AND {ENVIRONMENT_SQL} = {{environment:String}}
    )
    GROUP BY start, service, operation, kind, entry"""


def find_environment(attributes: Mapping[str, str]) -> str:
    return next(filter(None, map(attributes.get, _ENVIRONMENT)), "")


@dataclass(frozen=True, slots=True)
class Ownership:
    """The team of a service, and the environments in which it runs.

    environments: sorted names; an empty one stands for resources without an environment.
    """

    environments: Sequence[str] = ()
    team: str | None = None


async def read_ownership(reader: Reader, since: int, *, may_be_old: bool = False) -> dict[str, Ownership]:
    """Return environments and team of each service that sent data since a time in nanoseconds since 1970.

    may_be_old: whether an earlier result of the same minute is enough.
    """
    key, minute = ("ownership", since), reader.now // MINUTE_NS
    if may_be_old and (cached := reader.cache.get(key, dict, minute)):
        return cached
    rows = await reader.cached_rows(["resources"], OWNERSHIP_SQL, since=since // MILLISECOND_NS)
    services = {row["name"]: Ownership(row["environments"], row["team"] or None) for row in rows}
    reader.cache.put(key, services, minute)
    return services


@dataclass(frozen=True, slots=True)
class Environment:
    """An environment with its services. exclusive: those that run only there. shared: those that also run elsewhere."""

    name: str
    exclusive: list[str]
    shared: list[str]

    @classmethod
    def find(cls, name: str, services: Mapping[str, Ownership]) -> Environment:
        counts = {service: len(of.environments) for service, of in services.items() if name in of.environments}
        return cls(
            name,
            exclusive=[service for service, count in counts.items() if count == 1],
            shared=[service for service, count in counts.items() if count > 1],
        )

    def narrow(self, red: RedSource) -> RedSource:
        """Limit a source to this environment. Rollups have no environment, so shared services are read from spans."""
        sql = f"\n    SELECT * FROM ({red.sql}\n    ) WHERE service IN {{exclusive:Array(String)}}"
        parameters = {**red.parameters, "exclusive": self.exclusive}
        if not self.shared:
            return replace(red, sql=sql, parameters=parameters)
        parameters |= {**range_parameters(red.effective), "shared": self.shared, "environment": self.name}
        return RedSource(f"{sql}\n    UNION ALL{_FROM_SPANS}", parameters, red.effective, ["raw", *red.tiers])
