"""Reading users, dashboards and other state from a replica that is up to date, whichever server has got the query.

ClickHouse reads the server's own replica unless it lacks an insert that is a second old, and then takes another one. If
all replicas lag, it takes the best. An insert waits longer than that second, so the next query finds its rows.
"""

import re

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.sql import literal
from spanhouse_storage.tables import STATE, State

_TABLES = [name for name, state in STATE.items() if state is not State.PROGRESS]
_SOURCE = re.compile(rf"\bFROM ({'|'.join(_TABLES)})\b")
_SETTINGS = {"max_replica_delay_for_distributed_queries": 1, "fallback_to_stale_replicas_for_distributed_queries": 1}


def from_current_replica(sql: str, layout: Layout) -> tuple[str, dict[str, int]]:
    """Return the query to run instead, and its settings. Queries of other tables stay as they are."""
    if not layout.is_cluster:
        return sql, {}
    database = literal(layout.database)
    sql, tables = _SOURCE.subn(lambda source: f"FROM cluster({database}, {database}, '{source[1]}')", sql)
    return sql, _SETTINGS if tables else {}
