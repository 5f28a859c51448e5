"""Queries of `all_spans` on older versions of ClickHouse, whose Merge tables accept no subcolumns in PREWHERE.

Subcolumns also result from functions such as `mapContains`, so only ClickHouse can tell which queries have them.
"""

import re
from collections.abc import Callable
from typing import Any

from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import ClickHouseError

from spanhouse_storage.errors import code_of

_ILLEGAL_PREWHERE = 182
# No query of this table has both clauses.
_PREWHERE = re.compile(r"(\bFROM all_spans(?: AS \w+)?\s+)PREWHERE\b")


def fall_back_to_where(client: Client) -> None:
    """Let a client repeat a query with WHERE if its PREWHERE is refused, which happens before any row is read."""
    for name in ("query", "raw_query"):
        setattr(client, name, _with_fallback(getattr(client, name)))


def _with_fallback(run: Callable[..., Any]) -> Callable[..., Any]:
    def run_query(query: str, *arguments: Any, **options: Any) -> Any:
        try:
            return run(query, *arguments, **options)
        except ClickHouseError as error:
            if code_of(error) != _ILLEGAL_PREWHERE or not _PREWHERE.search(query):
                raise
        return run(_PREWHERE.sub(r"\1WHERE", query), *arguments, **options)

    return run_query
