"""Requests for the agent's checks."""

from __future__ import annotations

import json
import logging
import random
from collections.abc import Callable, Mapping, Sequence
from http import HTTPStatus
from http.client import HTTPException
from ssl import SSLError
from typing import NamedTuple
from urllib.parse import urlencode

from spanhouse_instrumentation.export.connection import Connection, Response, connect
from spanhouse_instrumentation.export.destination import Destination
from spanhouse_instrumentation.export.response import explain_wrong_port

from spanhouse_agent.assignment.assignment import Assignment, AssignmentFile
from spanhouse_agent.assignment.clock import CorrectedClock
from spanhouse_agent.delivery.access import CollectorAccess, visible_url

_INTERVAL, _SHORT_INTERVAL, _MIN_INTERVAL = 30.0, 5.0, 1.0
_FIRST_MINUTE = 60_000_000_000
_JITTER = 0.1
_MAX_BYTES = 64 << 20
_NO_SUCH_PATH = (HTTPStatus.NOT_FOUND, HTTPStatus.METHOD_NOT_ALLOWED, HTTPStatus.NOT_IMPLEMENTED)

logger = logging.getLogger(__name__)


class _Offer(NamedTuple):
    """The response of a collector. is_stale: whether it may have missed changes in its failover group."""

    collector: str
    assignment: Assignment
    etag: str
    is_stale: bool


class Poller:
    """A client that gets the assignment from the first collector that has one, and keeps it while none responds.

    identity: the parameters of the request. problems: why the last attempt failed.
    copies: further collectors, which count only if they are members of the same failover group.
    interval: seconds between requests, in place of the default and of what collectors ask for.
    """

    def __init__(
        self,
        collectors: Sequence[str],
        identity: Mapping[str, str],
        access: CollectorAccess,
        file: AssignmentFile,
        clock: CorrectedClock,
        *,
        copies: Sequence[str] = (),
        interval: float | None = None,
        random_fraction: Callable[[], float] = random.random,
    ) -> None:
        self.identity = dict(identity)
        self.assignment = file.read()
        self.source = ""  # the collector that the assignment came from
        self.synchronized_at = 0  # when a collector last sent or confirmed it, in unix nanoseconds
        self.problems: list[str] = []
        self._collectors = collectors
        self._copies = copies
        self._interval = interval
        self._access = access
        self._file = file
        self._clock = clock
        self._random_fraction = random_fraction
        self._started_at = clock.steady()
        self._etag = ""
        self._interval_limit = _INTERVAL
        self._idle: tuple[Destination, Connection] | None = None

    def poll(self) -> float:
        """Update the assignment and the clock; return the seconds until the next call. This blocks."""
        self._interval_limit = _INTERVAL
        problems, is_other_backend = [], False
        offers = []
        may_have_group = self.assignment.members or not self.assignment.version
        copies = self._copies if may_have_group else ()
        for collector in (*self._collectors, *copies):
            try:
                offer = self._ask(collector)
            except (OSError, HTTPException, ValueError) as error:
                if collector in self._collectors or self.assignment.members:  # a copy can be any backend
                    reason = explain_wrong_port(str(error)) or type(error).__name__
                    problems.append(f"cannot get checks from {visible_url(collector)}: {reason}")
                continue
            if collector in self._collectors:
                is_other_backend = offer is None
            if offer:
                offers.append(offer)
                if not offer.is_stale:
                    break
        if offers:
            problems.clear()
            # During an election all members are stale, and a change to another one could bring older checks back.
            self._accept(min(offers, key=lambda offer: (offer.is_stale, visible_url(offer.collector) != self.source)))
        self._report(problems)
        return self._next_pause(is_other_backend)

    def close(self) -> None:
        if self._idle:
            self._idle[1].http.close()
            self._idle = None

    def _next_pause(self, is_other_backend: bool) -> float:
        is_new = self._clock.steady() - self._started_at < _FIRST_MINUTE
        is_waiting = not is_other_backend and (is_new or not self.assignment.version)
        interval = min(self._interval_limit, _SHORT_INTERVAL if is_waiting else _INTERVAL)
        if self._interval and is_waiting and not self.assignment.version:
            interval = min(interval, self._interval)  # an agent without checks does not wait long for a collector
        elif self._interval:
            interval = self._interval
        return interval * (1 + _JITTER * (2 * self._random_fraction() - 1))

    def _ask(self, collector: str) -> _Offer | None:
        """Read the response of a collector; return None if it has no checks for this agent."""
        query = urlencode({name: value for name, value in self.identity.items() if value})
        sent_at = self._clock.steady()
        response = self._get(self._access.destination(f"{collector}/checks?{query}"))
        self._access.record_response()
        if response.status in _NO_SUCH_PATH:
            return None
        if response.status not in (HTTPStatus.OK, HTTPStatus.NOT_MODIFIED):
            raise ValueError(f"HTTP {response.status}")
        collector_time = response.headers.get("X-Spanhouse-Time", "")
        assignment, etag = self.assignment, self._etag
        if response.status == HTTPStatus.OK:
            try:
                assignment, etag = Assignment.parse(json.loads(response.body)), response.headers.get("ETag", "")
            except ValueError:
                if not collector_time:  # a backend that responds to every path
                    return None
                raise ValueError("the response is not a list of checks") from None
        if collector not in self._collectors and not self._is_of_group(assignment):
            return None
        if collector_time.isdecimal():
            self._clock.compare(int(collector_time) * 1_000_000, sent_at)
        if (seconds := response.headers.get("X-Spanhouse-Poll", "")).isdecimal():
            self._interval_limit = max(_MIN_INTERVAL, float(seconds))
        return _Offer(collector, assignment, etag, is_stale="X-Spanhouse-Stale" in response.headers)

    def _is_of_group(self, assignment: Assignment) -> bool:
        # A new agent knows no group yet. Later, the names need only overlap, because members can be replaced.
        known_members = self.assignment.members or assignment.members
        return any(member in known_members for member in assignment.members)

    def _accept(self, offer: _Offer) -> None:
        self.source, self._etag = visible_url(offer.collector), offer.etag
        self.synchronized_at = self._clock()
        if offer.assignment != self.assignment:
            self._file.write(offer.assignment)
            self.assignment = offer.assignment

    def _get(self, destination: Destination) -> Response:
        headers = {"if-none-match": self._etag} if self._etag else {}
        if self._idle and self._idle[0] == destination and self._idle[1].is_open:
            try:
                return self._idle[1].request("GET", headers=headers, max_bytes=_MAX_BYTES)
            except (ConnectionError, SSLError):  # the server has closed the idle connection
                pass
        connection = connect(destination)
        self.close()
        self._idle = (destination, connection)
        return connection.request("GET", headers=headers, max_bytes=_MAX_BYTES)

    def _report(self, problems: list[str]) -> None:
        if problems and problems != self.problems:
            logger.warning("%s; continuing with %d checks", "; ".join(problems), len(self.assignment.checks))
        elif self.problems and not problems:
            logger.info("a collector responds to requests for checks again")
        self.problems = problems
