"""The endpoint `GET /checks`, from which agents get their checks.

Each check has a `fingerprint` of what it probes, which agents return in the exemplar of `probe.success`. Its `digest`
covers the whole definition, and returns in the exemplar of `spanhouse.agent.check.ready`. Both depend on secrets, so
the API omits these exemplars.
"""

import logging
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import anyio
import orjson
import xxhash
from anyio import to_thread
from spanhouse_query.interface.endpoints import Problem, invalid_parameter
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import StoreError
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_monitors.assignment.capabilities import capabilities_by_location, explain_unsupported
from spanhouse_monitors.assignment.shares import CheckShares, Member, PeerShares
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.checks.check import SECRETS, Check
from spanhouse_monitors.checks.checks_file import Peers
from spanhouse_monitors.nodes.agent import Agent, parse_capabilities
from spanhouse_monitors.nodes.registry import Registry

if TYPE_CHECKING:
    from spanhouse_monitors.primary.group import Group

logger = logging.getLogger("spanhouse")

_RETRY_DELAY = 5000
_LOOPBACK = ("127.", "::1")
_FEW_AGENTS = 50  # so few can ask more often, and then run a new check within seconds


@dataclass(frozen=True, slots=True)
class Share:
    """The checks of an agent, by name.

    digests: of those that it should run.
    unsupported: why it does not get those that no agent of its location can run.
    """

    digests: Mapping[str, int]
    unsupported: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class _Plan:
    """The shares of the agents of a tenant, and what they were computed from."""

    checks: Mapping[str, Check]
    peers: Peers | None
    agents: Sequence[Agent]
    live: Sequence[Member]
    known: Sequence[Member]
    check_shares: CheckShares
    peer_shares: PeerShares
    version: str


@dataclass(slots=True)
class _Tenant:
    """What is cached to assign the checks of one tenant.

    agents: the last ones that could be read.
    failed_at: when they last could not.
    """

    agents: Sequence[Agent] | None = None
    failed_at: int | None = None
    plan: _Plan | None = None
    lock: anyio.Lock = field(default_factory=anyio.Lock)


class Assignments:
    """Tells agents which checks to run. All processes that know the same checks and agents give the same answers."""

    def __init__(
        self, catalogue: Catalogue, registry: Registry, *, clock: Callable[[], int] = unix_milliseconds
    ) -> None:
        self._catalogue = catalogue
        self._registry = registry
        self._clock = clock
        self._tenants: defaultdict[str, _Tenant] = defaultdict(_Tenant)
        self._empty_plan = _create_plan(None, {}, None, (), 0)

    async def respond(
        self, request: Request, tenant: str, group: Group | None = None, *, is_trusted: bool = False
    ) -> Response:
        """Answer `GET /checks` with the checks of one agent. is_trusted: whether it may get those with secrets.

        X-Spanhouse-Time lets the agent correct its timestamps, and X-Spanhouse-Poll has the seconds until it should
        ask again. X-Spanhouse-Stale says that this member may have missed a change, so that the agent asks another.
        """
        try:
            agent = _parse_agent(request, is_trusted=is_trusted)
            plan = await self._current_plan(tenant)
        except Problem as problem:
            return problem.response(request.url.path)
        indexes, watched = plan.check_shares.of(agent), plan.peer_shares.of(agent)
        addresses = [(peer.id, peer.address) for peer in watched]
        members = sorted(group.members) if group else []
        etag = f'"{xxhash.xxh3_64_hexdigest(orjson.dumps([plan.version, addresses, members]) + indexes.tobytes())}"'
        headers = {"ETag": etag, "X-Spanhouse-Time": str(self._clock()), "Cache-Control": "private, no-cache"}
        if 0 < len(plan.live) <= _FEW_AGENTS:
            headers["X-Spanhouse-Poll"] = "5"
        if group and (not group.primary() or group.replication.newer_member()):
            headers["X-Spanhouse-Stale"] = "1"
        if etag in request.headers.get("If-None-Match", ""):  # proxies that compress turn it into W/"..."
            return Response(status_code=304, headers=headers)
        documents = [plan.check_shares.documents[index] for index in indexes.tolist()]
        if plan.peers:
            documents += [orjson.dumps(plan.peers.for_agent(*address)) for address in addresses]
        group_field = b',"members":%b' % orjson.dumps(members) if group else b""
        body = b'{"version":"%b","checks":[%b]%b}' % (plan.version.encode(), b",".join(documents), group_field)
        return Response(body, headers=headers, media_type="application/json")

    async def share_of(self, tenant: str, agent: Agent, now: int) -> Share:
        """Return the checks of an agent. Raises Problem if the store is unavailable."""
        if agent.has_stopped:
            return Share({}, {})
        plan = await self._current_plan(tenant)
        digests = dict(plan.check_shares.digests[index] for index in plan.check_shares.of(_member(agent)).tolist())
        available = capabilities_by_location(plan.agents, now).get(agent.location, ())
        unsupported = {}
        for name, _ in plan.check_shares.digests:
            check = plan.checks[name]
            is_for_location = not check.locations or agent.location in check.locations
            if is_for_location and name not in digests and (reason := explain_unsupported(available, check.needs)):
                unsupported[name] = reason
        return Share(digests, unsupported)

    async def _current_plan(self, name: str) -> _Plan:
        if not self._catalogue.is_complete:
            await self._catalogue.refresh()
        if not self._catalogue.is_complete:
            raise _unavailable()
        if not self._catalogue.of(name) and not self._catalogue.peers(name):
            self._tenants.pop(name, None)
            return self._empty_plan
        tenant = self._tenants[name]
        agents = await self._read_agents(name, tenant)
        if tenant.plan and tenant.lock.locked():  # planning for thousands of agents takes a while
            return tenant.plan
        if tenant.plan and self._is_current(tenant.plan, name, agents):
            return tenant.plan
        async with tenant.lock:
            if tenant.plan is None or not self._is_current(tenant.plan, name, agents):
                inputs = self._catalogue.of(name), self._catalogue.peers(name), agents, self._clock()
                tenant.plan = await to_thread.run_sync(_create_plan, tenant.plan, *inputs)
            return tenant.plan

    def _is_current(self, plan: _Plan, name: str, agents: Sequence[Agent]) -> bool:
        catalogue = self._catalogue
        return plan.agents is agents and plan.checks is catalogue.of(name) and plan.peers is catalogue.peers(name)

    async def _read_agents(self, name: str, tenant: _Tenant) -> Sequence[Agent]:
        if tenant.failed_at is None or abs(self._clock() - tenant.failed_at) >= _RETRY_DELAY:
            try:
                tenant.agents, tenant.failed_at = await self._registry.agents(name), None
            except StoreError as error:
                if tenant.failed_at is None:
                    logger.warning("cannot read the agents of %s, assigning checks to the known ones: %s", name, error)
                tenant.failed_at = self._clock()
        if tenant.agents is None:
            raise _unavailable()
        return tenant.agents


def _create_plan(
    previous: _Plan | None, checks: Mapping[str, Check], peers: Peers | None, agents: Sequence[Agent], now: int
) -> _Plan:
    """Return a plan that reuses the parts of the previous one whose inputs are the same."""
    if previous and previous.agents is agents:  # by now, old reports would make all agents look silent
        live, known = previous.live, previous.known
    else:
        live = [_member(agent) for agent in agents if agent.is_live(now)]
        known = [_member(agent) for agent in agents if not agent.has_stopped]
    if previous and previous.checks is checks and (previous.known, previous.live) == (known, live):
        check_shares = previous.check_shares
    else:
        check_shares = CheckShares(checks, known, live)
    if previous and (previous.peers, previous.known, previous.live) == (peers, known, live):
        peer_shares = previous.peer_shares
    else:
        watched = [member for member in known if member.address]
        # At a loopback address, watchers on other hosts would reach themselves.
        watched = [member for member in watched if not member.address.startswith(_LOOPBACK)] or watched
        peer_shares = PeerShares(peers, watched, live)
    version = xxhash.xxh3_64_hexdigest(f"{check_shares.digest} {peers.model_dump_json() if peers else ''}".encode())
    return _Plan(checks, peers, agents, live, known, check_shares, peer_shares, version)


def _member(agent: Agent) -> Member:
    return Member(agent.id, agent.location, agent.region, agent.zone, agent.address, agent.capabilities)


def _parse_agent(request: Request, *, is_trusted: bool) -> Member:
    """Return the agent that a request names. Other parameters are ignored, because newer agents may send more."""
    texts = []
    for name in ("agent", "location", "region", "zone"):
        text, *repetitions = request.query_params.getlist(name) or [""]
        if repetitions:
            raise invalid_parameter(name, f"{name} is given twice")
        if not text and name in ("agent", "location"):
            raise invalid_parameter(name, f"{name} is required, as in /checks?agent=ID&location=NAME")
        if len(text) > 255 or not text.isprintable():
            raise invalid_parameter(name, f"{name} must have at most 255 characters, all of them printable")
        texts.append(text)
    agent_id, location, region, zone = texts
    version = request.headers.get("user-agent", "").partition("spanhouse-agent/")[2]
    capabilities = parse_capabilities(request.query_params.get("capabilities", ""), version)
    capabilities = capabilities | {SECRETS} if is_trusted else capabilities - {SECRETS}
    return Member(agent_id, location, region, zone, capabilities=capabilities)


def _unavailable() -> Problem:
    # An incomplete answer would make agents drop checks, or make each of them run all checks.
    return Problem(503, "store-unavailable", "The store is unavailable", "keep the previous checks, and try again")
