"""The one place that decides whether a client may perform an action."""

from spanhouse_access.audit.records import Event
from spanhouse_access.directory import Directory
from spanhouse_access.errors import AccessError, Forbidden, Unauthenticated
from spanhouse_access.identity import Identity
from spanhouse_access.roles import Action, Grant

_NEED_CREDENTIALS = (Action.MANAGE_ACCESS, Action.MANAGE_DATA, Action.RUN_SQL, Action.SEND)


class Authorization:
    """Applies the roles, and records its decisions in the audit log."""

    def __init__(self, directory: Directory) -> None:
        self._audit = directory.audit
        self._is_required = directory.config.is_required

    def allows(self, identity: Identity, action: Action, tenant: str | None) -> bool:
        """Return whether a client may perform an action for a tenant, or for all tenants if it is None."""
        # Whether a test trace without a role is accepted then depends on `sender_access`.
        if action in (Action.READ, Action.SEND_TEST_TRACE) and not self._is_required:
            return True
        if identity.method == "local":
            return action not in _NEED_CREDENTIALS
        if action is Action.MANAGE_ACCESS:  # `Administration` keeps admins within their own tenants
            return any(identity.grants.allow(action, own) for own in identity.grants.tenants)
        return identity.grants.allow(action, None if action is Action.HAND_OVER else tenant)

    def require(self, identity: Identity, action: Action, tenant: str, target: str) -> None:
        """Raise Unauthenticated or Forbidden if an action is not allowed. target: what the request concerns."""
        if not self.allows(identity, action, tenant):
            if identity.is_known or action is not Action.READ:
                self.record_refusal(identity, action.name.lower(), tenant, target)
            raise self._refusal(identity, action, tenant)

    async def authorize(self, identity: Identity, action: Action, tenant: str, target: str) -> int | None:
        """Call `require`, and record the action. For a change, return the number of its record, or raise StoreError."""
        self.require(identity, action, tenant, target)
        if action in (Action.READ, Action.READ_PRIVACY, Action.SEND_TEST_TRACE) and not identity.is_known:
            return None
        event = Event.of(identity, action.name.lower(), tenant=tenant, target=target)
        if action in (Action.READ, Action.READ_PRIVACY):
            self._audit.count_read(event)
            return None
        return await self._audit.record(event, is_essential=action in (Action.MANAGE_ACCESS, Action.MANAGE_DATA))

    def record_refusal(self, identity: Identity, action: str, tenant: str, target: str) -> None:
        if not identity.is_known:  # strangers could write any text into the audit log of any tenant
            tenant = target = ""
        self._audit.record_repeated(Event.of(identity, action, tenant=tenant, target=target, outcome="refused"))

    def _refusal(self, identity: Identity, action: Action, tenant: str) -> AccessError:
        if identity.is_known:
            role = Grant(action.roles[0], None if action is Action.HAND_OVER else tenant)
            roles = ", ".join(identity.grants.texts) or "no role"
            return Forbidden(
                f"not allowed to {action.text}: this needs the role {role}, and {identity.name} has {roles}"
            )
        if self._is_required or action in _NEED_CREDENTIALS:
            return Unauthenticated("sign in, or send an API token in the header `Authorization: Bearer TOKEN`")
        return Forbidden(
            f"not allowed to {action.text}: {identity.why_not_local}. Sign in, send an API token, or send the request "
            "directly to localhost on the machine of Spanhouse"
        )
