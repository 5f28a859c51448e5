"""How many requests of each service enter the system, from the totals of services and of the edges between them.

A trace counts where it first reaches a server or consumer, or else at its job. An example:

    generator (100 jobs) -- 90 calls --> web -- 200 calls --> cart -- 10 calls --> flags <-- 500 calls -- user

- `generator` serves no requests, so it is a client of the system. The 90 requests of `web` enter, with their own
  outcomes. Only the 10 jobs that are left over count at `generator`.
- `cart` has 200 requests and gets 200 calls from a server, so none of them enters.
- `flags` calls nothing and answers `cart`, so it is a helper. Its other 500 callers are probably services that send no
  spans for these calls. They would turn 9 failures of `web` from 9 % into 1.5 %, so they are left out.

Edges do not say whether a job or a request has made a call. So the jobs of a server count at that server.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import EdgeKey, NodeType
from spanhouse_runtime.type_aliases import literals

from spanhouse_query.store_access.check_spans import AGENT_SERVICE
from spanhouse_query.thresholds import FAILING_RATIO

_NAMED_TYPES = literals(NodeType)
MEASURES = ("calls", "errors", "named", "found")
# A few missing parents are lost or still on their way. More of them belong to a caller without spans, such as a proxy.
_MAX_LOST_PARENTS = 0.1
# A client may serve a few requests too, such as health probes.
_MAX_SERVED_SHARE = 0.1
# A service with many more requests than all others is the system itself, even if one of these calls it.
_MAX_HELPER_FACTOR = 10
# Leaving out a service must not hide its own failures, and one failure elsewhere is no reason for it.
_MAX_HELPER_ERRORS, _MIN_HIDDEN_ERRORS = 0.01, 2


class Work(NamedTuple):
    """The totals of a service.

    jobs, job_errors: the requests and errors that begin a trace without being a SERVER or CONSUMER span.
    roots: all such spans, also if they are no requests.
    continuations: the requests of other kinds than these two that have a parent.
    good_calls: the jobs that are only library calls, and have succeeded.
    """

    requests: float = 0
    errors: float = 0
    jobs: float = 0
    job_errors: float = 0
    roots: float = 0
    continuations: float = 0
    good_calls: float = 0


class Entrance(NamedTuple):
    """The requests and errors of a service that enter the system."""

    requests: float
    errors: float


class _Calls(NamedTuple):
    edge: EdgeKey
    calls: float
    errors: float
    named: float
    found: float


@dataclass(slots=True)
class _Callers:
    """What the edges say about the requests of a service.

    internal, internal_errors: the calls that are part of a request which counts elsewhere.
    onward, onward_errors: the calls of a client that enter the system at another service.
    """

    internal: float = 0
    internal_errors: float = 0
    onward: float = 0
    onward_errors: float = 0
    user_errors: float = 0
    missing_parents: float = 0

    def subtract_from(self, work: Work) -> Entrance:
        # A job can make many calls. Its failure must count somewhere, unless that of a call explains it.
        explained = min(self.onward_errors, work.job_errors)
        passed_on = min(self.onward, work.jobs - work.job_errors + explained)
        if self.onward:  # the other calls of a client are its own steps, such as those of an SDK
            passed_on = max(passed_on, work.good_calls + explained)
        requests = work.requests - self.internal - passed_on
        if self.missing_parents <= _MAX_LOST_PARENTS * self.internal:
            requests -= self.missing_parents
        if round(requests) <= 0:
            return Entrance(0, 0)
        errors = work.errors - self.internal_errors - explained
        # A call also fails if only its client span does, so the difference can be too small.
        return Entrance(requests, min(max(errors, self.user_errors), requests, work.errors))


class Entrances:
    """by_service: what enters the system at each service, also at the helpers."""

    def __init__(self, work: Mapping[str, Work], table: EdgeTable) -> None:
        self._work = defaultdict(Work, work)
        rows = map(_Calls, table.edges(), *(table.counts[name].tolist() for name in MEASURES), strict=True)
        # In old hours, the second row of a call through sidecars can lack its client.
        self._rows = [row for row in rows if row.edge.client or row.edge.client_type not in _NAMED_TYPES]
        self._clients = self._find_clients()
        self._callers = self._count_callers()
        self.by_service = {name: self._callers[name].subtract_from(totals) for name, totals in work.items()}

    def find_helpers(self) -> list[str]:
        """Return the services that call nothing, and whose many requests would hide those of the system's users.

        One that no service calls may have users of its own, so it is only left out while it hides their failures.
        """
        calling = {row.edge.client for row in self._rows if row.edge.client_type == "service" and row.calls}
        servers = calling - self._clients - {AGENT_SERVICE}
        called = {row.edge.server for row in self._rows if row.edge.client in servers}
        candidates = {
            name: entrance
            for name, entrance in self.by_service.items()
            if name not in calling and not self._work[name].jobs
            if entrance.errors <= _MAX_HELPER_ERRORS * entrance.requests
            if entrance.requests > 2 * self._callers[name].internal
        }
        rest = {name: entrance for name, entrance in self.by_service.items() if name not in candidates}
        others = sum(entrance.requests for entrance in rest.values())
        # Jobs have no users, so their failures do not make another service a helper.
        served = [entrance for name, entrance in rest.items() if self._work[name].requests > self._work[name].jobs]
        errors = sum(entrance.errors for entrance in served)
        is_failing = errors >= max(_MIN_HIDDEN_ERRORS, FAILING_RATIO * sum(entrance.requests for entrance in served))

        def is_helper(name: str, requests: float) -> bool:
            is_dependency = name in called and requests < _MAX_HELPER_FACTOR * others
            return is_dependency or (is_failing and requests > others)

        return sorted(name for name, entrance in candidates.items() if is_helper(name, entrance.requests))

    def _find_clients(self) -> set[str]:
        """Return the services whose calls come from their root spans, and not from requests that they serve."""
        sent: defaultdict[str, float] = defaultdict(float)
        received: defaultdict[str, float] = defaultdict(float)
        for edge, calls, *_ in self._rows:
            if edge.client_type == "service" and edge.server_type in ("service", "messaging"):
                sent[edge.client] += calls
            if edge.server_type == "service":
                received[edge.server] += calls

        def is_client(name: str) -> bool:
            work = self._work[name]
            served = max(work.requests - work.jobs, received[name])
            return served <= _MAX_SERVED_SHARE * min(work.roots, sent[name])

        # Checks are no users.
        return set(filter(is_client, sent)) - {AGENT_SERVICE}

    def _count_callers(self) -> defaultdict[str, _Callers]:
        edges, clients = [row.edge for row in self._rows], self._clients
        from_servers = (edge for edge in edges if edge.client_type == "service" and edge.client not in clients)
        forwards = [(edge.client, edge.server) for edge in edges if edge.client_type == edge.server_type == "messaging"]
        internal_queues = _follow({edge.server for edge in from_servers if edge.server_type == "messaging"}, forwards)
        consumed = {edge.client for edge in edges if (edge.client_type, edge.server_type) == ("messaging", "service")}
        entry_queues = _follow(consumed, [(target, source) for source, target in forwards]) - internal_queues

        services: defaultdict[str, _Callers] = defaultdict(_Callers)
        continuations = {name: work.continuations for name, work in self._work.items()}
        for row in self._rows:
            edge, calls, errors, named, found = row
            is_from_service = edge.client_type == "service"
            if edge.connection == "internal":  # its span is no request in rows without an entry type
                calls = min(calls, continuations.get(edge.server, 0))
                continuations[edge.server] = continuations.get(edge.server, 0) - calls
            if is_from_service and edge.client in clients:
                is_answered = edge.server_type == "service" and edge.connection != "external"
                if is_answered or (edge.server_type == "messaging" and edge.server in entry_queues):
                    services[edge.client].onward += calls
                    services[edge.client].onward_errors += min(errors, calls)
            elif edge.server_type == "service":
                callers = services[edge.server]
                if edge.client_type == "user":
                    callers.user_errors += errors
                elif is_from_service or (edge.client_type == "messaging" and edge.client in internal_queues):
                    callers.internal += calls
                    callers.internal_errors += min(errors, calls)
                else:
                    callers.missing_parents += named - found
        return services


def _follow(queues: set[str], steps: Collection[tuple[str, str]]) -> set[str]:
    """Return some queues, and those to which steps lead from them."""
    while reached := {end for start, end in steps if start in queues} - queues:
        queues = queues | reached
    return queues
