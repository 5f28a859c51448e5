"""Reading spans from replicas that are up to date.

ClickHouse avoids a replica that lags, but cannot tell the lag of a Merge table such as `all_spans`. On most clusters
the table `spans` is empty, so queries can read `spans_v2` instead.
"""

from __future__ import annotations

import re
import time
from collections.abc import Mapping
from typing import Any

from clickhouse_connect.driver.client import Client

from spanhouse_storage.cluster.layout import MAX_REPLICA_DELAY

_SOURCE = re.compile(r"\bFROM all_spans\b")
_HAS_SPANS_OF_VIEWS = "SELECT 1 FROM spans LIMIT 1"
_CHECK_SECONDS = 2.0  # for which the first rows that another process writes to `spans` may stay invisible


class SpanSource:
    """Chooses the table from which the queries of a cluster read spans, for any thread."""

    def __init__(self) -> None:
        self._has_spans_of_views = True
        self._expiry = 0.0
        self._views_included_until = 0.0

    def apply(self, client: Client, sql: str, settings: Mapping[str, Any]) -> str:
        """Return the query to run instead. settings: for the check of `spans`. Raises ClickHouseError."""
        if not _SOURCE.search(sql) or time.monotonic() < self._views_included_until:
            return sql
        if (now := time.monotonic()) >= self._expiry:
            self._has_spans_of_views = bool(client.query(_HAS_SPANS_OF_VIEWS, settings=dict(settings)).result_rows)
            self._expiry = now + _CHECK_SECONDS
        return sql if self._has_spans_of_views else _SOURCE.sub("FROM spans_v2", sql)

    def include_views(self) -> None:
        """Record that this process has written to `spans`, so that its next query finds the rows."""
        self._views_included_until = time.monotonic() + MAX_REPLICA_DELAY
