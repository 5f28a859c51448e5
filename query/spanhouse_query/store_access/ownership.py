"""Environments and teams of services, from their resource attributes."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from difflib import get_close_matches

from spanhouse_runtime.units import DAY_NS, HOUR_NS, MILLISECOND_NS, MINUTE_NS
from spanhouse_storage.engine.write_counts import facts_of
from spanhouse_storage.semantics.conventions import ENVIRONMENT, first_value
from spanhouse_storage.semantics.service_names import needs_namespace_sql
from spanhouse_storage.semantics.span_columns import ENVIRONMENT_SQL as ENVIRONMENT_SQL

from spanhouse_query.store_access.reader import FilterHint, Reader

# The first attribute that a resource has counts.
_TEAM = ("team", "team.name", "service.team", "service.owner.name", "service.owner", "owner", "k8s.pod.label.team")
_MAX_NAMES_IN_HINT = 5


def _first_of(keys: Sequence[str]) -> str:
    values = ", ".join(f"attributes['{key}']" for key in keys)
    return f"arrayFirst(value -> value != '', [{values}])"


_IN_ENVIRONMENT = f"""resource_id IN (
    SELECT id FROM %s WHERE tenant = {{tenant:String}} AND {ENVIRONMENT_SQL} = {{environment:String}}
)"""
IN_ENVIRONMENT = _IN_ENVIRONMENT % "resources"
"""SQL for whether a span belongs to the environment in the parameter `environment`."""
LOG_IN_ENVIRONMENT = _IN_ENVIRONMENT % "log_resources"

_IS_ACTIVE = "last_seen >= fromUnixTimestamp64Milli({since:Int64}, 'UTC')"
# The metrics that a Collector gathers about a pod rarely name the environment of the program in it.
_IS_ABOUT_KUBERNETES = "attributes['k8s.namespace.name'] != '' AND attributes['telemetry.sdk.name'] = ''"
# Metrics of a service that is stored as namespace/name keep the plain name, which belongs to another service.
OWNERSHIP_SQL = f"""
WITH {ENVIRONMENT_SQL} AS environment, {_first_of(_TEAM)} AS owner, attributes['service.namespace'] AS namespace,
    groupUniqArrayIf(environment, environment != '' OR NOT ({_IS_ABOUT_KUBERNETES})) AS known_environments
SELECT
    service::String AS name,
    arraySort(if(max(environment) = '', [''], known_environments)) AS environments,
    argMax(if(owner != '', owner, namespace), (owner != '', namespace != '', last_seen, id)) AS team,
    max(owner != '') AS is_explicit
FROM resources
WHERE tenant = {{tenant:String}} AND {_IS_ACTIVE} AND NOT {needs_namespace_sql(_IS_ACTIVE)}
GROUP BY name
"""


def in_environment(reader: Reader) -> str:
    """Return an SQL condition that leaves out the spans without an environment, if the reader has one."""
    return IN_ENVIRONMENT if reader.environment else "true"


def find_environment(attributes: Mapping[str, str]) -> str:
    return first_value(attributes, ENVIRONMENT)


@dataclass(frozen=True, slots=True)
class Ownership:
    """The team of a service, and the environments in which it runs.

    environments: sorted names; an empty one stands for resources without an environment.
    explicit_team: the team, unless it is only the namespace of the service.
    """

    environments: Sequence[str] = ()
    team: str | None = None
    explicit_team: str | None = None


def list_environments(owners: Iterable[Ownership]) -> list[str]:
    return sorted({name for owner in owners for name in owner.environments if name})


def list_teams(owners: Iterable[Ownership]) -> list[str]:
    return sorted({owner.team for owner in owners if owner.team})


async def read_ownership(reader: Reader, since: int, *, may_be_old: bool = False) -> dict[str, Ownership]:
    """Return environments and team of each service that sent data since a time in nanoseconds since 1970.

    may_be_old: whether an earlier result of the same minute is enough.
    """
    key, minute = ("ownership", since), reader.now // MINUTE_NS
    if may_be_old and (cached := reader.cache.get(key, dict, minute)):
        return cached
    rows = await reader.cached_rows([facts_of("resources")], OWNERSHIP_SQL, since=since // MILLISECOND_NS)
    services = {
        row["name"]: Ownership(row["environments"], row["team"] or None, row["team"] if row["is_explicit"] else None)
        for row in rows
    }
    reader.cache.put(key, services, minute)
    return services


async def read_ownership_of_range(reader: Reader, start: int, *, may_be_old: bool = False) -> dict[str, Ownership]:
    """Return the ownership of the services that can have spans from a time on."""
    # Spans are dated up to an hour after their arrival.
    return await read_ownership(reader, max(0, start // HOUR_NS - 1) * HOUR_NS, may_be_old=may_be_old)


async def explain_unknown_names(reader: Reader, start: int, *, team: str | None = None) -> None:
    """Add a hint to an empty result if no service has the selected environment or team."""
    if not reader.environment and not team:
        return
    owners = (await read_ownership_of_range(reader.unfiltered, start)).values()
    selections = (("environment", reader.environment, list_environments(owners)), ("team", team, list_teams(owners)))
    for parameter, name, known_names in selections:
        if name and name not in known_names:
            closest = get_close_matches(name, known_names, n=_MAX_NAMES_IN_HINT, cutoff=0)
            message = f"no service has the {parameter} {name}; closest names: {', '.join(closest) or 'none'}"
            reader.add_hint(FilterHint(type="unknown_attribute", parameter=parameter, message=message, suggestions=[]))


async def read_recent_ownership(reader: Reader, *, may_be_old: bool = False) -> dict[str, Ownership]:
    """Return the ownership of the last three days, which is as far as the alerts of objectives look back."""
    return await read_ownership(reader, (reader.now // DAY_NS - 3) * DAY_NS, may_be_old=may_be_old)
