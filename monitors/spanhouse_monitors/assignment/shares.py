"""Which agents run which checks, and which watch which other agents. Constructors are slow, lookups are fast.

Rendezvous hashing selects the agents: all collectors make the same choice, and only the checks of an agent that comes
or goes move. A new agent gets its checks before its first report. Until that arrives, they run on three agents.

An agent that has an `address` is watched by live agents, from other zones first. An agent without a zone counts its
location as its zone. A loopback address is watched only if all agents have one. An agent that was shut down is not
watched, but one that fell silent is, because its watchers tell whether the host is down.
"""

import logging
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
import orjson
import xxhash
from numpy.typing import NDArray

from spanhouse_monitors.assignment.rendezvous import Candidate, Items, Scores
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.checks_file import Peers
from spanhouse_monitors.checks.targets import parse_host
from spanhouse_monitors.nodes.agent import OLDEST_AGENT, Capabilities

logger = logging.getLogger("spanhouse")

_RUNNERS = 2
# After an outage of the collectors, no agent is live. Without a limit, each would be told to watch all others.
_MAX_PEERS_OF_NEWCOMER = 30


class Member(NamedTuple):
    """What the assignment uses of an agent."""

    id: str
    location: str
    region: str
    zone: str
    address: str = ""
    capabilities: Capabilities = frozenset()

    @property
    def candidate(self) -> Candidate:
        return Candidate(self.id, f"{self.region}\0{self.zone or self.location}")


class _Kind(NamedTuple):
    """The checks that need the same capabilities."""

    needs: frozenset[str]
    indexes: NDArray[np.intp]
    items: Items


class CheckShares:
    """The checks of a tenant, divided among the live agents of each location that can run them.

    known: the live and the silent agents. An agent that is not live gets its share among these: after an outage of
    the collectors none is live, and each would otherwise run all checks.
    documents: the JSON of the checks that are not paused. digest: of all documents.
    digests: the name and the digest of each document. Agents report those that they have.
    """

    def __init__(self, checks: Mapping[str, Check], known: Sequence[Member], live: Sequence[Member]) -> None:
        active = [check for _, check in sorted(checks.items()) if not check.paused and not check.schedule]
        documents = [_create_document(check) for check in active]
        self.documents = [orjson.dumps(document, option=orjson.OPT_SORT_KEYS) for document in documents]
        self.digests: list[tuple[str, int]] = [(document["name"], document["digest"]) for document in documents]
        locations = orjson.dumps([check.locations for check in active])
        self.digest = xxhash.xxh3_64_hexdigest(b"".join([*self.documents, locations]))
        self._items = Items([check.name for check in active])
        self._kinds = list(_group_by_needs(active))
        self._is_reference = np.array([check.reference for check in active], bool)
        self._is_everywhere = np.array([not check.locations for check in active], bool)
        indexes: defaultdict[str, list[int]] = defaultdict(list)
        for index, check in enumerate(active):
            for location in check.locations:
                indexes[location].append(index)
        self._indexes = {location: np.array(numbers) for location, numbers in indexes.items()}
        self._live = {agent.id for agent in live}
        self._live_thresholds = self._find_thresholds(live)
        self._known_thresholds = self._live_thresholds if known == live else self._find_thresholds(known)

    def of(self, agent: Member) -> NDArray[np.intp]:
        """Return the indexes of the documents for an agent."""
        is_eligible = self._is_everywhere.copy()
        if agent.location in self._indexes:
            is_eligible[self._indexes[agent.location]] = True
        for kind in self._kinds:
            if not kind.needs <= agent.capabilities:
                is_eligible[kind.indexes] = False
        thresholds = self._live_thresholds if agent.id in self._live else self._known_thresholds
        is_assigned = is_eligible & (self._items.scores(Candidate(agent.id)) >= thresholds.get(agent.location, 0))
        if (is_assigned & ~self._is_reference).any():  # the agent judges its own failures by the references
            is_assigned |= is_eligible & self._is_reference
        return np.flatnonzero(is_assigned)

    def _find_thresholds(self, members: Sequence[Member]) -> dict[str, Scores]:
        locations: defaultdict[str, list[Member]] = defaultdict(list)
        for agent in members:
            locations[agent.location].append(agent)
        return {name: self._thresholds_among(agents) for name, agents in locations.items() if len(agents) >= _RUNNERS}

    def _thresholds_among(self, agents: Sequence[Member]) -> Scores:
        thresholds = np.empty(len(self.documents), np.uint32)
        for kind in self._kinds:
            candidates = [Candidate(agent.id) for agent in agents if kind.needs <= agent.capabilities]
            thresholds[kind.indexes] = kind.items.thresholds(candidates, _RUNNERS)
        return thresholds


class PeerShares:
    """The agents that are watched, divided among the live agents that can watch."""

    def __init__(self, peers: Peers | None, watched: Sequence[Member], live: Sequence[Member]) -> None:
        count = peers.watchers if peers else 0
        self._watched = list(_with_valid_addresses(watched)) if count else []
        self._items = Items([agent.id for agent in self._watched], [agent.candidate.zone for agent in self._watched])
        self._live = {agent.candidate for agent in live}
        self._needs = peers.needs if peers else frozenset()
        watchers = [agent.candidate for agent in live if self._needs <= agent.capabilities]
        if self._watched and live and not watchers:
            if any(agent.capabilities for agent in live):
                reason = "no agent may ping; allow it, or set `by: tcp:PORT` in `peers`"
            else:
                reason = f"no agent can run checks; upgrade them to {OLDEST_AGENT} or newer"
            logger.warning("no host is watched, because %s", reason)
        self._thresholds = self._items.thresholds(watchers, count)

    def of(self, agent: Member) -> list[Member]:
        """Return the peers that an agent watches."""
        if not self._needs <= agent.capabilities:
            return []
        scores = self._items.scores(agent.candidate)
        indexes = (scores >= self._thresholds).nonzero()[0]
        if len(indexes) > _MAX_PEERS_OF_NEWCOMER and agent.candidate not in self._live:
            best = np.argpartition(scores[indexes], -_MAX_PEERS_OF_NEWCOMER)[-_MAX_PEERS_OF_NEWCOMER:]
            indexes = np.sort(indexes[best])
        return [self._watched[index] for index in indexes.tolist()]


def _create_document(check: Check) -> dict[str, Any]:
    document = check.for_agent() | {"fingerprint": check.revision.fingerprint}
    return document | {"digest": xxhash.xxh32_intdigest(orjson.dumps(document, option=orjson.OPT_SORT_KEYS))}


def _group_by_needs(checks: Sequence[Check]) -> Iterator[_Kind]:
    groups: defaultdict[frozenset[str], list[int]] = defaultdict(list)
    for index, check in enumerate(checks):
        groups[check.needs].append(index)
    for needs, indexes in groups.items():
        yield _Kind(needs, np.array(indexes), Items([checks[index].name for index in indexes]))


def _with_valid_addresses(agents: Sequence[Member]) -> Iterator[Member]:
    for agent in agents:
        try:
            yield agent._replace(address=parse_host(agent.address))
        except ValueError as error:
            logger.warning("the agent %.80r is not watched, because its address is invalid: %s", agent.id, error)
