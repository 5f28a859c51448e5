"""Endpoint for the environments and teams that other requests can select."""

from pydantic import BaseModel, Field
from spanhouse_runtime.units import HOUR_NS, MILLISECOND_NS, MINUTE_NS
from spanhouse_storage.engine.write_counts import facts_of

from spanhouse_query.http_api.answers import Time
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.store_access.check_spans import AGENT_SERVICE
from spanhouse_query.store_access.ownership import (
    ENVIRONMENT_SQL,
    list_teams,
    read_ownership_of_range,
)
from spanhouse_query.store_access.reader import Meta, Reader
from spanhouse_query.store_access.time_range import TimeRange

_SILENCE = 5 * MINUTE_NS  # as for the state `silent` of a service
_IS_ACTIVE = "tenant = {tenant:String} AND last_seen >= fromUnixTimestamp64Milli({since:Int64}, 'UTC')"
_LAST_ARRIVALS_SQL = f"""
SELECT {ENVIRONMENT_SQL} AS environment, toUnixTimestamp64Milli(max(last_seen)) AS last
FROM resources
WHERE {_IS_ACTIVE} AND service != '{AGENT_SERVICE}'
GROUP BY environment ORDER BY environment
"""
_NAMES_SQL = "\nUNION ALL\n".join(
    f"SELECT DISTINCT {ENVIRONMENT_SQL} AS environment FROM {table} WHERE {_IS_ACTIVE} AND environment != ''"
    for table in ("resources", "log_resources")
)


class SilentEnvironment(BaseModel):
    """An environment that has stopped sending, such as a preview that was removed."""

    environment: str = Field(description="Its name.")
    last_seen: Time = Field(description="When its last data arrived, nanoseconds since 1970.")


class EnvironmentsAnswer(BaseModel):
    """The environments and teams that have sent data since the start of the range."""

    environments: list[str] = Field(description="The values for the parameter `environment`, sorted.")
    teams: list[str] = Field(description="The values for the parameter `team` in the selected environment, sorted.")
    silent: list[SilentEnvironment] = Field(
        description="Those whose last data arrived in the range, while another went on for at least five minutes."
    )
    meta: Meta


async def environments(context: RequestContext, parameters: RangeParameters) -> EnvironmentsAnswer:
    senders = await read_ownership_of_range(context.reader, parameters.range.start, may_be_old=context.is_repeated)
    services = (await context.reader.fetch_node_names()).services - {AGENT_SERVICE}
    owners = [owner for name, owner in senders.items() if name in services]
    since = max(0, parameters.range.start // HOUR_NS - 1) * HOUR_NS // MILLISECOND_NS  # rounded for the cache
    reader = context.reader.unfiltered
    rows = await reader.cached_rows([facts_of("resources"), facts_of("log_resources")], _NAMES_SQL, since=since)
    names = sorted({row["environment"] for row in rows})
    silent = await _find_silent(reader, parameters.range) if names else []
    return EnvironmentsAnswer(
        environments=names,
        silent=[item for item in silent if context.reader.shows([item.environment])],
        teams=list_teams(owners),
        meta=await context.reader.meta(),
    )


async def _find_silent(reader: Reader, time_range: TimeRange) -> list[SilentEnvironment]:
    since = time_range.start // HOUR_NS * HOUR_NS // MILLISECOND_NS  # rounded for the cache
    rows = await reader.cached_rows(["resources"], _LAST_ARRIVALS_SQL, since=since)
    arrivals = {row["environment"]: row["last"] * MILLISECOND_NS for row in rows}
    end = min(time_range.end, max(arrivals.values(), default=0) - _SILENCE)
    return [
        SilentEnvironment(environment=name, last_seen=last // MILLISECOND_NS)
        for name, last in arrivals.items()
        if name and time_range.start <= last < end
    ]
