"""The services that answer an RPC service, such as `shop.Stock`. Without a connection, gRPC reports only this name."""

import re
from collections.abc import Collection

from spanhouse_calls.addresses import ServiceAddress
from spanhouse_storage.engine.write_counts import facts_of

from spanhouse_query.store_access.reader import Reader

# The capital letter distinguishes it from a host, and from the start of most HTTP routes.
RPC_SERVICE = re.compile(r"(?:\w+\.)*[A-Z]\w*")
# The conventions name a span `shop.Stock/Get`. The prefixes are those of Python, .NET, Node.js and gRPC's own tracing.
_OPERATION = rf"^(?:/|POST /|grpc\.|Recv\.)?({RPC_SERVICE.pattern})[/.]\w+$"

_SERVERS_SQL = """
SELECT DISTINCT extract(operation, {pattern:String}) AS address, service, toInt32(toDate(day)) AS day_number
FROM red_1d
WHERE tenant = {tenant:String} AND kind = 'server' AND address != ''
    AND toDate(day) BETWEEN toDate({since:UInt16}) AND toDate({until:UInt16})
"""


async def read_rpc_servers(reader: Reader, names: Collection[str], days: range) -> list[ServiceAddress]:
    """Return the services that have SERVER spans of some RPC services. Their clients are unknown."""
    rows = await reader.cached_rows(
        [facts_of("red_1d")], _SERVERS_SQL, pattern=_OPERATION, since=days[0], until=days[-1]
    )
    return [
        ServiceAddress(row["address"], "", row["service"], row["day_number"], is_messaging=False)
        for row in rows
        if row["address"] in names
    ]
