"""Enrolment tokens, and the tokens that agents get with them.

An agent creates its secret itself, and saves it before it asks. So it can repeat a request whose answer was lost.
"""

import json
import secrets
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

import anyio
from anyio import to_thread
from spanhouse_runtime.units import MINUTE_MS
from spanhouse_storage import StoreError

from spanhouse_access.audit.records import Event
from spanhouse_access.directory import Directory
from spanhouse_access.errors import AccessError, Conflict, Forbidden, Unauthenticated
from spanhouse_access.identity import Identity
from spanhouse_access.roles import Action, Grant, Grants, Role
from spanhouse_access.tokens import Token, hash_secret

_NEW_COMMAND = "start the agent with a new command from the page Hosts"


class NewSecretNeeded(AccessError):
    """The agent of a removed host may enrol again, but not with its revoked secret."""


class Host(NamedTuple):
    """What identifies an agent, and decides which checks it gets."""

    id: str = ""
    host_name: str = ""
    location: str = ""
    region: str = ""
    zone: str = ""


class Permit(NamedTuple):
    """What a token allows, which is stored as its subject.

    host: of an enrolment token, only the location is set, if any. may_scrape: whether Prometheus targets are allowed.
    """

    tenant: str
    host: Host
    may_scrape: bool = False

    @classmethod
    def of(cls, token: Token) -> Permit:
        tenant, host, may_scrape = json.loads(token.subject)
        return cls(tenant, Host(*host), may_scrape)

    @property
    def claims(self) -> set[tuple[str, str, str]]:
        """The names that no two agents may share."""
        return {(self.tenant, "id", self.host.id), (self.tenant, "name", self.host.host_name.casefold())}


def first_of_each_host(tokens: Iterable[Token]) -> list[Token]:
    """Return the agents' tokens that count. If two processes enrol a host at the same time, the earlier one wins."""
    claims: set[tuple[str, str, str]] = set()
    winners = []
    for token in sorted(tokens, key=lambda token: (token.created_at, token.hash)):
        permit = Permit.of(token)
        if claims.isdisjoint(permit.claims):
            claims |= permit.claims
            winners.append(token)
    return winners


@dataclass(eq=False, slots=True)
class _Request:
    """The request of an agent. enrolment: its enrolment token, if that is valid. error: why it has failed."""

    host: Host
    token_hash: str
    enrolment: Token | None
    tenant: str
    address: str
    error: AccessError | StoreError | None = None


class _Roster:
    """The tokens of all agents, also the revoked ones, which decide about requests."""

    def __init__(self, tokens: list[Token]) -> None:
        self._tokens = {token.hash: token for token in tokens}
        valid = [token for token in tokens if not token.revoked_at]
        self._winners = {token.hash for token in first_of_each_host(valid)}
        self._claims = {claim for token in valid for claim in Permit.of(token).claims}

    def admit(self, request: _Request, now: int) -> Token | None:
        """Return the token to store for a new agent, or None for an enrolled one. Raises AccessError."""
        if token := self._tokens.get(request.token_hash):
            _confirm(token, request.host, request.enrolment)
            _require_tenant(token, request.tenant)
            if token.hash not in self._winners:
                raise Conflict(f"another agent has enrolled as {token.name!r} at the same time; remove one of them")
            return None
        if not request.enrolment:
            raise Unauthenticated(f"the enrolment token is unknown, has expired or was revoked; {_NEW_COMMAND}")
        return self._add(request.host, request.token_hash, request.enrolment, now)

    def _add(self, host: Host, token_hash: str, enrolment: Token, now: int) -> Token:
        offer = Permit.of(enrolment)
        if offer.host.location not in ("", host.location):
            raise Forbidden(f"the enrolment token is only for the location {offer.host.location!r}; set --location")
        permit = offer._replace(host=host)
        if permit.claims & self._claims:
            raise Conflict(
                f"a host with the name {host.host_name!r} or the id {host.id} is enrolled already; remove it on the "
                "page Hosts, or give this agent its own --host-name and --data-dir"
            )
        token = Token(
            hash=token_hash,
            kind="agent",
            name=host.host_name,
            grants=enrolment.grants,
            subject=json.dumps(permit),
            created_by=enrolment.name,
            created_at=now,
        )
        self._tokens[token_hash] = token
        self._winners.add(token_hash)
        self._claims |= permit.claims
        return token


class Enrolments:
    """Enrols and removes hosts. All methods raise StoreError."""

    def __init__(self, directory: Directory) -> None:
        self._directory = directory
        self._tokens = directory.tokens
        self._lock = anyio.Lock()
        self._waiting: dict[_Request, None] = {}  # an ordered set
        self._roster = _Roster([])
        self._roster_version: object = None

    async def issue(self, admin: Identity, permit: Permit, expires_at: int) -> tuple[str, str]:
        """Create an enrolment token, and return its name and its secret."""
        token = Token(
            kind="enrolment",
            name=f"enrolment-{secrets.token_hex(4)}",
            grants=Grants(frozenset([Grant(Role.SENDER, permit.tenant)])),
            subject=json.dumps(permit),
            created_by=admin.name or admin.method,
            expires_at=expires_at,
        )
        await self._directory.audit.record(Event.of(admin, "add_token", tenant=permit.tenant, target=token.name))
        return token.name, await self._tokens.issue(token)

    async def enrol(self, host: Host, secret: str, enrolment_secret: str, *, tenant: str, address: str) -> None:
        """Make a secret the token of a host, unless it is already. Raises AccessError.

        tenant: the one that the agent names, if any. address: where the request came from.
        """
        enrolment = await self._directory.cache.token(hash_secret(enrolment_secret))
        if enrolment and not (enrolment.kind == "enrolment" and enrolment.is_valid(self._directory.clock())):
            enrolment = None
        if enrolment:
            _require_tenant(enrolment, tenant)
            tenant = Permit.of(enrolment).tenant
        request = _Request(host, hash_secret(secret), enrolment, tenant, address)
        self._waiting[request] = None
        try:
            async with self._lock:
                if request in self._waiting:
                    await self._answer_waiting()
        finally:
            self._waiting.pop(request, None)
        if request.error:
            raise request.error

    async def hosts(self, tenant: str) -> list[Host]:
        permits = map(Permit.of, await self._tokens.find(["agent"]))
        return [permit.host for permit in permits if permit.tenant == tenant]

    async def revoke(self, tenant: str, agent_id: str) -> bool:
        """Revoke the token of a host, and return whether it had one."""
        tokens = await self._tokens.find(["agent"])
        tokens = [token for token in tokens if (tenant, "id", agent_id) in Permit.of(token).claims]
        await self._tokens.revoke(tokens)
        return bool(tokens)

    async def _answer_waiting(self) -> None:
        """Answer all requests with the same few statements, because a whole fleet can start at once."""
        requests = list(self._waiting)
        try:
            await self._update_roster()
            await self._admit(requests)
        except StoreError as error:
            for request in requests:
                request.error = StoreError(str(error))  # a shared exception would collect all their tracebacks
        for request in requests:
            self._waiting.pop(request, None)

    async def _update_roster(self) -> None:
        # It also expires, because the tokens can come from a replica that is older than the one with the revision.
        version = await self._tokens.revision(), self._directory.clock() // MINUTE_MS
        if version != self._roster_version:
            tokens = await self._tokens.find(["agent"], with_revoked=True)
            self._roster = await to_thread.run_sync(_Roster, tokens)
            self._roster_version = version

    async def _admit(self, requests: list[_Request]) -> None:
        tokens, events = [], []
        for request in requests:
            try:
                token = self._roster.admit(request, self._directory.clock())
            except AccessError as error:
                request.error = error
                continue
            if token:
                self._roster_version = None  # the roster has the token now, even if the insert fails
                tokens.append(token)
                events.append(_audit_event(request, token))
        if tokens:
            await self._directory.audit.record_all(events)
            await self._tokens.store(tokens)


def _audit_event(request: _Request, token: Token) -> Event:
    client = Identity(token.created_by, "token", request.address)
    target = f"{request.host.host_name} ({request.host.id}) in {request.host.location}"
    return Event.of(client, "enrol_host", tenant=request.tenant, target=target)


def _confirm(token: Token, host: Host, enrolment: Token | None) -> None:
    """Raise AccessError unless an agent can go on with its token."""
    if token.revoked_at:
        # With its old command, an agent that still runs would undo the removal.
        if enrolment and enrolment.created_at > token.revoked_at:
            raise NewSecretNeeded("the token of this agent was revoked; enrol with a new secret")
        # Agents recognize the beginning of this message.
        raise Unauthenticated(f"this host was removed, which revoked its token; {_NEW_COMMAND}")
    for option, enrolled, present in zip(Host._fields, Permit.of(token).host, host, strict=True):
        if enrolled != present:
            raise Conflict(
                f"this host is enrolled with the {option} {enrolled!r}, not {present!r}; change that back, or remove "
                f"the host and {_NEW_COMMAND}. On a clone of that host, delete the data directory instead"
            )


def _require_tenant(token: Token, tenant: str) -> None:
    if tenant and not token.grants.allow(Action.SEND, tenant):
        raise Forbidden(
            f"the {token.kind} token is for the tenant {Permit.of(token).tenant}, not {tenant!r:.80}; leave out "
            "--tenant, or use a command of that tenant with a new --data-dir"
        )
