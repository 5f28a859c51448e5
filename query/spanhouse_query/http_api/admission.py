"""The check that every request passes before its handler runs: who sends it, for which tenant, and may they."""

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass, field
from enum import Enum, auto

from spanhouse_access.audit.records import Outcome
from spanhouse_access.control import AccessControl
from spanhouse_access.errors import AccessError, Forbidden, Unauthenticated
from spanhouse_access.identity import Identity
from spanhouse_access.origin import Origin
from spanhouse_access.roles import Action
from spanhouse_storage import StoreError
from spanhouse_storage.tenant import OWN_TENANT, TENANT_HEADER, tenant_of
from starlette.requests import Request
from starlette.types import Scope

from spanhouse_query.filter_error import FilterError
from spanhouse_query.http_api.problems import Problem, access_problem

CLIENT_CERTIFICATE = "client_certificate"
"""Key in the state of a request: the common name of its verified certificate, which may be empty, or None."""
IS_IDENTIFIED = "spanhouse.is_identified"
"""Key in the scope of a request whose client has shown who it is."""
TENANT_PARAMETER = "tenant"
"""The parameter of endpoints for clients that cannot send the tenant header."""


class Audience(Enum):
    """Who may use an endpoint that performs no action for a tenant."""

    PUBLIC = auto()
    """Everybody. Credentials are not read, so the endpoint works without the store."""
    ANYBODY = auto()
    """Everybody. The handler gets the identity, and wrong credentials count as none."""
    OPERATORS = auto()
    """Those who may read the tenant of Spanhouse itself, whatever tenant the request names."""


type Permission = Action | Audience
READING = (Action.READ, Audience.OPERATORS)
"""The permissions that everybody has while `access` is `open`."""


@dataclass(frozen=True, slots=True)
class Call:
    """A request in any transport, before it is allowed.

    tenant: the alternative to the tenant header.
    scope: receives the key IS_IDENTIFIED.
    """

    origin: Origin
    method: str
    path: str
    tenant: str = ""
    scope: Scope = field(default_factory=dict)

    @classmethod
    def from_request(cls, access: AccessControl, request: Request, tenant: str = "") -> Call:
        return cls(origin_of(access, request), request.method, request.scope["path"], tenant, request.scope)


@dataclass(frozen=True, slots=True)
class Admission:
    """A request that is allowed. target, target_names: what it concerns, for the audit log."""

    access: AccessControl
    origin: Origin
    identity: Identity
    tenant: str
    permission: Permission
    target: str
    target_names: list[str] = field(default_factory=list)

    @asynccontextmanager
    async def recording(self) -> AsyncIterator[None]:
        """Record the request before the block, and afterwards what that record lacks. Raises StoreError."""
        number = await self.record()
        outcome: Outcome = "allowed"
        try:
            yield
        except Exception as error:
            is_rejected = isinstance(error, AccessError | FilterError) or (
                isinstance(error, Problem) and error.status < 500
            )
            outcome = "rejected" if is_rejected else "failed"
            raise
        finally:
            if number is not None and (self.target_names or outcome != "allowed"):
                await self.access.directory.audit.amend(number, outcome, ", ".join(self.target_names))

    async def record(self) -> int | None:
        """Record the request in the audit log, and return the number of a change's record. Raises StoreError."""
        # `Administration` records what admins do, with more details.
        if isinstance(self.permission, Action) and self.permission is not Action.MANAGE_ACCESS:
            return await self.access.authorization.authorize(self.identity, self.permission, self.tenant, self.target)
        return None

    async def may_still_read(self) -> bool:
        """Check the credentials again. While the store is unavailable, they count as valid."""
        try:
            identity = await _identify(self.access, self.origin, Action.READ)
        except Unauthenticated:
            return False
        except StoreError:
            return True
        # Streams with the same token or session share this check, so other credentials of this request must not count.
        has_same_token = identity.token_hash == self.identity.token_hash
        return has_same_token and self.access.authorization.allows(identity, Action.READ, self.tenant)


async def admit(access: AccessControl, call: Call, permission: Permission) -> Admission:
    """Identify the client of a request, and check its permission. Raises AccessError, Problem and StoreError."""
    origin, target = call.origin, f"{call.method} {call.path}"
    try:
        identity = await _identify(access, origin, permission)
    except Unauthenticated:
        access.authorization.record_refusal(access.authentication.nobody(origin), "wrong_credentials", "", "")
        raise
    call.scope[IS_IDENTIFIED] = identity.is_known
    tenant = _select_tenant(identity, origin, call.tenant)
    if permission is Audience.OPERATORS:
        permission, tenant = Action.READ, OWN_TENANT
    if isinstance(permission, Action):
        access.authorization.require(identity, permission, tenant, target)
    # A client without a name has no rights that another page could borrow, but that page could sign it in.
    has_effect = isinstance(permission, Audience) or identity.is_known
    is_write = call.method not in ("GET", "HEAD") and permission is not Action.READ
    if is_write and has_effect and origin.is_from_foreign_page:
        access.authorization.record_refusal(identity, "foreign_page", tenant, target)
        raise Forbidden(
            "the request came from a web page of another origin. If that page is Spanhouse behind a proxy, set the "
            "option `public_url`"
        )
    return Admission(access, origin, identity, tenant, permission, target)


async def may_read(access: AccessControl, request: Request) -> bool:
    """Return whether the client may read the tenant of a request. Nothing is recorded."""
    if not access.config.is_required:
        return True
    origin = origin_of(access, request)
    try:
        identity = await access.authentication.identify(origin)
        tenant = _select_tenant(identity, origin, request.query_params.get(TENANT_PARAMETER, ""))
    except AccessError, Problem, StoreError:
        return False
    return access.authorization.allows(identity, Action.READ, tenant)


def require_json(admission: Admission, request: Request) -> None:
    """Raise Problem if a request could be a form. For JSON, DELETE and bearer tokens, browsers ask the server first."""
    media_type = request.headers.get("content-type", "").partition(";")[0].strip().lower()
    is_bearer = request.headers.get("authorization", "").lower().startswith("bearer ")
    has_token = is_bearer and admission.identity.method in ("token", "owner")
    if request.method not in ("GET", "HEAD", "DELETE") and media_type != "application/json" and not has_token:
        detail = "send the body as JSON, with the header Content-Type: application/json"
        raise Problem(415, "unsupported-media-type", "Unsupported media type", detail)


@contextmanager
def report_refusals(access: AccessControl) -> Iterator[None]:
    """Count errors of access control in the metrics, and raise them as Problem."""
    try:
        yield
    except AccessError as error:
        access.directory.metrics.count_refusal(error)
        raise access_problem(error) from None


def origin_of(access: AccessControl, request: Request) -> Origin:
    return Origin(
        access.config,
        request.headers,
        request.client.host if request.client else None,
        is_tls=request.scope.get("scheme") == "https",
        certificate=request.scope.get("state", {}).get(CLIENT_CERTIFICATE),
        http_version=request.scope.get("http_version", "1.1"),
    )


async def _identify(access: AccessControl, origin: Origin, permission: Permission) -> Identity:
    if permission is Audience.PUBLIC:
        return access.authentication.nobody(origin)
    # What everybody may read must not depend on credentials, or on the store that has them.
    is_open = not access.config.is_required and permission in READING
    try:
        return await access.authentication.identify(origin)
    except Unauthenticated:
        if not is_open and permission is not Audience.ANYBODY:
            raise
    except StoreError:
        if not is_open:
            raise
    return access.authentication.nobody(origin)


def _select_tenant(identity: Identity, origin: Origin, parameter: str) -> str:
    header = origin.headers.get(TENANT_HEADER)
    try:
        tenant = tenant_of(header or parameter or identity.default_tenant)
    except ValueError as error:
        detail = str(error) if header else str(error).replace(TENANT_HEADER, f"the parameter {TENANT_PARAMETER}")
        raise Problem(400, "invalid-tenant", "Invalid tenant", detail) from error
    # A proxy may set the header to keep its users within their tenant.
    if parameter and parameter.strip() != tenant:
        detail = f"the parameter {TENANT_PARAMETER} and the header {TENANT_HEADER} name different tenants"
        raise Problem(400, "invalid-tenant", "Invalid tenant", detail)
    return tenant
