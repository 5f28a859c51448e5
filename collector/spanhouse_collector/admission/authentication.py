"""Authentication of telemetry senders, which also determines the tenant that their data belongs to."""

import secrets
from collections.abc import Callable, Mapping
from functools import partial
from typing import NamedTuple

from spanhouse_access.audit.records import Event
from spanhouse_access.authentication import parse_authorization
from spanhouse_access.enrolment import Permit
from spanhouse_access.identity import Identity
from spanhouse_access.origin import Origin
from spanhouse_access.senders import Sender, Senders
from spanhouse_access.tokens import PREFIX, hash_secret, is_agent_secret, is_secret
from spanhouse_storage import tenant
from starlette.datastructures import Headers

from spanhouse_collector.admission.api_keys import ApiKeyFile
from spanhouse_collector.admission.retry_after import retry_delay
from spanhouse_collector.errors import Forbidden, MalformedRequest, RetryableError, RetryCause, Unauthenticated

# Header names, in lower case as in gRPC metadata.
AUTHORIZATION = "authorization"
TENANT_HEADER = tenant.TENANT_HEADER.lower()

Tenants = frozenset[str | None]  # None stands for all

_ALL_TENANTS: Tenants = frozenset([None])
_RETRY_SECONDS = 2.0


class Routing(NamedTuple):
    """How resources select their tenant. tenants: the allowed ones. default_tenant: without a value."""

    attribute: str
    tenants: Tenants
    default_tenant: str
    record_refusal: Callable[[], None]


class EnrolledAgent(NamedTuple):
    """The sender of a request that must only concern one host."""

    permit: Permit
    record_refusal: Callable[[], None]


class Admission(NamedTuple):
    """A tenant for which a request may send. With `routing`, it only accounts for what belongs to no other tenant."""

    tenant: str
    routing: Routing | None = None
    agent: EnrolledAgent | None = None

    @property
    def has_one_tenant(self) -> bool:
        return self.routing is None or self.routing.tenants == {self.tenant}


class Authenticator:
    """Determines the tenant of a request from its API token or key.

    Unless `keys` or `senders` require credentials, a request without them may send for all tenants.
    """

    def __init__(self, keys: ApiKeyFile | None, senders: Senders | None = None, attribute: str | None = None) -> None:
        self._attribute = attribute
        self._keys = keys
        self._senders = senders
        self._is_open = keys is None and not (senders and senders.are_required)
        self._issued_keys: dict[str, str] = {}

    def issue_key(self, tenant: str) -> str:
        """Return a new API key that is valid until this process ends."""
        key = secrets.token_urlsafe(32)
        self._issued_keys[hash_secret(key)] = tenant
        return key

    async def admit(self, headers: Mapping[str, str], peer: str | None) -> str:
        """Call `authenticate`, but look for an unknown token in the store, and record refusals in the audit log.

        peer: IP address of the connection. Raises RetryableError too, if the store cannot tell whether a token exists.
        """
        return (await self._admit(headers, peer, is_routed=False))[0]

    async def admit_data(self, headers: Mapping[str, str], peer: str | None) -> Admission:
        """Do the same for a request with telemetry, whose resources may select their tenants if no header does."""
        attribute = None if headers.get(TENANT_HEADER) else self._attribute
        default_tenant, tenants = await self._admit(headers, peer, is_routed=bool(attribute))
        if not attribute or not tenants:
            return Admission(default_tenant)
        record = partial(self._record_refusal, headers, peer, f"not allowed to send to the tenant in {attribute}")
        name = default_tenant if tenants & {default_tenant, None} else min(filter(None, tenants))
        return Admission(name, Routing(attribute, tenants, default_tenant, record))

    async def admit_agent(self, headers: Mapping[str, str], peer: str | None) -> Admission | None:
        """Admit the request of an enrolled agent, which the other methods refuse. Return None for other senders."""
        authorization = headers.get(AUTHORIZATION)
        if self._senders is None or not _is_of_agent(authorization):
            return None
        if not self._find_sender(authorization):
            await _refresh(self._senders)
        try:
            sender = self._find_sender(authorization)
            if sender is None or sender.permit is None:
                raise Unauthenticated("this agent is not enrolled, or its host was removed")
            name = _select_tenant(sender, headers.get(TENANT_HEADER))
        except (Unauthenticated, Forbidden) as error:
            self._record_refusal(headers, peer, str(error))
            raise
        record = partial(self._record_refusal, headers, peer, "not allowed to act for another host")
        return Admission(name, agent=EnrolledAgent(sender.permit, record))

    def authenticate(self, authorization: str | None, tenant_header: str | None) -> str:
        """Return the tenant of a request with these headers.

        Raises Unauthenticated without a known token or key, Forbidden if that may not send for the tenant, and
        MalformedRequest for an invalid tenant name.
        """
        return self._identify(authorization, tenant_header, is_routed=False)[0]

    async def _admit(self, headers: Mapping[str, str], peer: str | None, *, is_routed: bool) -> tuple[str, Tenants]:
        authorization, tenant_header = headers.get(AUTHORIZATION), headers.get(TENANT_HEADER)
        try:
            try:
                return self._identify(authorization, tenant_header, is_routed=is_routed)
            except Unauthenticated:
                if self._senders is None or not is_secret(parse_authorization(authorization or "")):
                    raise
                await _refresh(self._senders)
            return self._identify(authorization, tenant_header, is_routed=is_routed)
        except (Unauthenticated, Forbidden) as error:
            self._record_refusal(headers, peer, str(error))
            raise

    def _identify(self, authorization: str | None, header: str | None, *, is_routed: bool) -> tuple[str, Tenants]:
        """Return the tenant of a request, and those to which it may be routed: none for the keys of `issue_key`."""
        if _is_of_agent(authorization):
            raise Forbidden(
                "the token of an enrolled agent is only for its checks, metrics and spans over OTLP/HTTP; use a token "
                "with the role sender"
            )
        if self._is_open and not self._is_own_credential(authorization):
            return _parse_tenant(header), _ALL_TENANTS
        if sender := self._find_sender(authorization):
            is_deferred = is_routed and sender.tenants  # its resources may all name another tenant than the default
            return sender.default_tenant if is_deferred else _select_tenant(sender, header), sender.tenants
        if not (key := parse_authorization(authorization or "")):
            raise Unauthenticated("an API key is needed, or a token with the role sender: Authorization: Bearer KEY")
        file_tenant = self._keys.find_tenant(key) if self._keys else None
        key_tenant = file_tenant or self._find_issued_key(authorization)
        if key_tenant is None:
            raise Unauthenticated("the API key or token is unknown, incomplete, expired or revoked")
        if header is not None and _parse_tenant(header) != key_tenant:
            raise Forbidden(f"the API key does not belong to the tenant in {TENANT_HEADER}; leave the header out")
        return key_tenant, frozenset([file_tenant] if file_tenant else [])

    def _find_issued_key(self, authorization: str | None) -> str | None:
        return self._issued_keys.get(hash_secret(parse_authorization(authorization))) if authorization else None

    def _is_own_credential(self, authorization: str | None) -> bool:
        """Return whether a header has a token or key of Spanhouse, even an invalid one, and not of another vendor."""
        is_token = parse_authorization(authorization or "").startswith(PREFIX)
        return is_token or self._find_issued_key(authorization) is not None

    def _find_sender(self, authorization: str | None) -> Sender | None:
        return self._senders.find(parse_authorization(authorization)) if self._senders and authorization else None

    def _record_refusal(self, headers: Mapping[str, str], peer: str | None, reason: str) -> None:
        if self._senders is None:
            return
        directory = self._senders.directory
        forwarded = headers.get("x-forwarded-for", "").encode("latin-1", "replace")
        address = Origin(directory.config, Headers(raw=[(b"x-forwarded-for", forwarded)]), peer).address
        # Strangers could name any tenant, and fill the audit log that its admins see.
        identity, refused_tenant = Identity("", "anonymous", address), ""
        if sender := self._find_sender(headers.get(AUTHORIZATION)):
            identity = Identity(sender.token.name, "token", address)
            refused_tenant = _parse_tenant(headers.get(TENANT_HEADER) or sender.default_tenant)
        event = Event.of(identity, "send", tenant=refused_tenant, target=reason, outcome="refused")
        directory.audit.record_repeated(event)


def _is_of_agent(authorization: str | None) -> bool:
    # The first test spares other senders the parsing. Basic authentication hides the token from it.
    if not authorization or (authorization.startswith("Bearer ") and "_agent_" not in authorization):
        return False
    return is_agent_secret(parse_authorization(authorization))


async def _refresh(senders: Senders) -> None:
    if not await senders.refresh():
        message = "cannot check the API token now: the store is unavailable or busy"
        raise RetryableError(message, retry_delay(_RETRY_SECONDS), RetryCause.TOKEN) from None


def _select_tenant(sender: Sender, header: str | None) -> str:
    name = _parse_tenant(header) if header else sender.default_tenant
    if name in sender.tenants or None in sender.tenants:
        return name
    advice = f"; name the tenant in {TENANT_HEADER}" if sender.tenants and not header else ""
    raise Forbidden(
        f"not allowed to send data: this needs the role sender@{name}, and the token {sender.token.name} has "
        f"{', '.join(sender.token.grants.texts)}{advice}"
    )


def _parse_tenant(header: str | None) -> str:
    try:
        return tenant.tenant_of(header)
    except ValueError as error:
        raise MalformedRequest(str(error)) from error
