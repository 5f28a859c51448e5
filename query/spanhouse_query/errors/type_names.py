"""The readable names of a service's types of exceptions."""

from collections.abc import Collection

from spanhouse_query.errors.exceptions import read_groups
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.exception_names import STACK_START, is_code, name_exception

_LATEST_SQL = f"""
SELECT type, argMax(e.message, ts) AS message, argMax(substringUTF8(stack, 1, {STACK_START}), ts) AS stack_start
FROM (%s
) AS e
WHERE type IN {{codes:Array(String)}}
GROUP BY type
"""


async def name_types(
    context: RequestContext, service: str, types: Collection[str], time_range: TimeRange
) -> dict[str, str]:
    """Return a name for each of the types that is a number."""
    codes = [type_ for type_ in types if is_code(type_)]
    rows = await read_groups(context, _LATEST_SQL, time_range, service=service, codes=codes) if codes else []
    return {row["type"]: name_exception(row["type"], row["message"], row["stack_start"])[0] for row in rows}
