"""Reading spans from `spans_v2` instead of the Merge table `all_spans` while the table `spans` is empty, as is usual.

A Merge table takes a fifth more time to plan. And on a cluster, ClickHouse avoids a replica that lags, but cannot tell
the lag of a Merge table.
"""

import re
import time
from collections.abc import Callable, Mapping
from typing import Any

from clickhouse_connect.driver.client import Client

from spanhouse_storage.cluster.layout import MAX_REPLICA_DELAY, Layout

_SOURCE = re.compile(r"\bFROM all_spans\b")
_HAS_SPANS_OF_VIEWS = "SELECT 1 FROM spans LIMIT 1"
_CHECK_SECONDS = 2.0  # for which the first rows that another process writes to `spans` may stay invisible


class SpanSource:
    """Chooses the table from which queries read spans, for any thread. count_writes: see `Store.write_count`."""

    def __init__(self, count_writes: Callable[[str], int | None] = lambda _: None) -> None:
        self._count_writes = count_writes
        self._last_check: tuple[int | None, float, bool] = (None, 0.0, True)
        self._views_included_until = 0.0

    def apply(self, client: Client, sql: str, layout: Layout, settings: Mapping[str, Any]) -> str:
        """Return the query to run instead. settings: for the check of `spans`. Raises ClickHouseError."""
        if not _SOURCE.search(sql):
            return sql
        writes, now = self._count_writes("spans"), time.monotonic()
        # A single server has no replicas, so it does not accept the delay of a check.
        if writes is None and (not layout.is_cluster or now < self._views_included_until):
            return sql
        checked_writes, expiry, has_spans_of_views = self._last_check
        if writes != checked_writes or (writes is None and now >= expiry):
            has_spans_of_views = bool(client.query(_HAS_SPANS_OF_VIEWS, settings=dict(settings)).result_rows)
            self._last_check = writes, now + _CHECK_SECONDS, has_spans_of_views
        return sql if has_spans_of_views else _SOURCE.sub("FROM spans_v2", sql)

    def include_views(self) -> None:
        """Record that this process has written to `spans`, so that its next query finds the rows."""
        self._views_included_until = time.monotonic() + MAX_REPLICA_DELAY
