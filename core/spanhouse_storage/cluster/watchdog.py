"""Finding the requests that a load balancer has sent to a server that hangs.

Such a server accepts connections, so its silence looks like a slow query. But a slow query is in `system.processes` of
a server that responds. Lookups pause while the cluster is only busy, because they would make it slower still.
"""

import logging
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from urllib.parse import parse_qs

from urllib3 import PoolManager
from urllib3.exceptions import HTTPError

from spanhouse_storage.cluster.layout import RESPONDING_SERVERS
from spanhouse_storage.hangup import Hangup
from spanhouse_storage.sql import literal, settings_clause

logger = logging.getLogger(__name__)

_TICK_SECONDS = 0.1
_FIRST_CHECK_SECONDS = 1.0  # with less, lookups add much load to a cluster that is only busy
_NEXT_CHECK_SECONDS = 10.0
# A lookup can reach the same server, so the next one does not wait for it.
_LOOKUP_INTERVAL = 1.0
_LOOKUP_TIMEOUT = 7.0
_SLOW_LOOKUP_SECONDS = 3.0  # on such a busy cluster, a server that works may seem silent
_LOOKUP = """
SELECT (SELECT count() FROM system.clusters WHERE cluster = {cluster}) - count() AS silent_servers,
    groupArrayArray(ids) AS running
FROM clusterAllReplicas({cluster}, view(SELECT groupArray(query_id) AS ids FROM system.processes))
{settings} FORMAT JSONEachRow
"""


@dataclass(slots=True, eq=False)
class _Request:
    url: str
    headers: Mapping[str, str]
    check_at: float
    hangup: Hangup = field(default_factory=Hangup)

    @property
    def query_id(self) -> str:
        return parse_qs(self.url.partition("?")[2])["query_id"][0]


class Watchdog:
    """A thread that hangs up on requests that no server is running while a server is silent. Call `close` at the end.

    connections: for its own queries. cluster: name of the cluster with all servers.
    """

    def __init__(self, connections: PoolManager, cluster: str) -> None:
        self._connections = connections
        self._lookup = _LOOKUP.format(cluster=literal(cluster), settings=settings_clause(RESPONDING_SERVERS))
        self._requests: set[_Request] = set()
        self._next_lookup = 0.0
        self._unanswered_lookups = 0
        self._is_closed = threading.Event()
        threading.Thread(target=self._run, name="cluster watchdog", daemon=True).start()

    @contextmanager
    def watch(self, url: str, headers: Mapping[str, str]) -> Iterator[Hangup]:
        """Watch the request of the calling thread. Its URL must have a `query_id`."""
        request = _Request(url, headers, time.monotonic() + _FIRST_CHECK_SECONDS)
        self._requests.add(request)
        try:
            with request.hangup:
                yield request.hangup
        finally:
            self._requests.remove(request)

    def close(self) -> None:
        self._is_closed.set()

    def _run(self) -> None:
        while not self._is_closed.wait(_TICK_SECONDS):
            now = time.monotonic()
            due = [each for each in self._requests.copy() if each.check_at <= now and each.hangup.is_waiting]
            if due and now >= self._next_lookup:
                self._next_lookup = now + min(max(1, self._unanswered_lookups) * _LOOKUP_INTERVAL, _NEXT_CHECK_SECONDS)
                self._unanswered_lookups += 1
                threading.Thread(target=self._check, args=(due,), name="cluster lookup", daemon=True).start()
        self._connections.clear()

    def _check(self, requests: list[_Request]) -> None:
        address, headers = requests[0].url.partition("?")[0], {"Authorization": requests[0].headers["Authorization"]}
        start = time.monotonic()
        try:
            response = self._connections.request(
                "POST", address, body=self._lookup.encode(), headers=headers, timeout=_LOOKUP_TIMEOUT, retries=False
            )
            result = response.json()
            silent_servers, running = int(result["silent_servers"]), result["running"]
        except (HTTPError, ValueError, KeyError) as error:
            logger.debug("cannot look for running queries, trying again: %r", error)
            return
        now, self._unanswered_lookups = time.monotonic(), 0
        if silent_servers == 0 or now - start > _SLOW_LOOKUP_SECONDS:
            self._next_lookup = now + _NEXT_CHECK_SECONDS
            return
        self._next_lookup = start + _LOOKUP_INTERVAL
        for request in requests:
            request.check_at = now + _NEXT_CHECK_SECONDS
            if request.query_id not in running:
                request.hangup.trigger()
