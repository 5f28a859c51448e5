"""What admins do with users, tokens and the audit log."""

from collections.abc import Collection

from spanhouse_access.audit.records import Event, Record, read_latest
from spanhouse_access.audit.verification import Verification, verify
from spanhouse_access.directory import Directory
from spanhouse_access.errors import Conflict, Forbidden, InvalidValue, NotFound
from spanhouse_access.identity import Identity
from spanhouse_access.roles import Action, Grants, Role, grants_of_groups
from spanhouse_access.tokens import NEVER, Kind, Token
from spanhouse_access.users import User, check_name, normalize_name

_INVITATION_LIFETIME = 86_400_000
_SESSIONS: tuple[Kind, ...] = ("session", "provider_session")
_USER_METHODS = ("password", "proxy", "certificate")
# The clocks of the store and of this process may differ.
_RETENTION_MARGIN = 3_600_000


async def verify_retained_records(directory: Directory, logged_heads: Collection[str] = ()) -> Verification:
    """Verify the audit log, without a check of permissions. Raises StoreError."""
    retained_from = directory.clock() - directory.config.retention_audit * 1000 + _RETENTION_MARGIN
    return await verify(directory.pool, retained_from, logged_heads)


class Administration:
    """The actions of one admin, who sees and changes only what lies within their tenants.

    Each change is recorded first. All methods raise AccessError and StoreError.
    """

    def __init__(self, directory: Directory, admin: Identity) -> None:
        self._directory = directory
        self._admin = admin

    async def users(self) -> list[User]:
        return [user for user in await self._directory.users.all() if self._admin.grants.may_manage(user.grants)]

    async def add_user(self, name: str, grants: Grants) -> str:
        """Create a user without a password, and return the secret of an invitation."""
        self._require("add_user", name, grants)
        user = await self._directory.users.get(check_name(name))
        if user.state != "deleted":
            raise Conflict(f"the user {user.name} exists already")
        await self._record("add_user", user.name, grants)
        version = await self._directory.users.change(user, state="active", grants=grants, password_hash="")
        self._directory.cache.clear()
        return await self._issue_invitation(user.name, version)

    async def invite(self, name: str) -> str:
        """Return the secret of a new invitation, which replaces earlier ones. The password works until it is used."""
        user = await self._find_user("invite_user", name)
        if user.state == "disabled":
            raise Conflict(f"the user {user.name} is disabled: enable the user first")
        await self._record("invite_user", user.name, user.grants)
        await self._revoke(await self._directory.tokens.find(["invitation"], user.name))
        return await self._issue_invitation(user.name, user.password_version)

    async def set_roles(self, name: str, grants: Grants) -> None:
        user = await self._find_user("set_roles", name)
        self._require("set_roles", name, grants)
        await self._keep_an_admin(user, grants)
        await self._record("set_roles", user.name, grants, previous=user.grants)
        await self._directory.users.change(user, grants=grants)
        self._directory.cache.clear()

    async def set_disabled(self, name: str, *, is_disabled: bool) -> None:
        action = "disable_user" if is_disabled else "enable_user"
        user = await self._find_user(action, name)
        await self._keep_an_admin(user, Grants() if is_disabled else user.grants)
        await self._record(action, user.name, user.grants)
        await self._directory.users.change(user, state="disabled" if is_disabled else "active")
        await self._revoke(
            await self._directory.tokens.find(["session", "invitation"], user.name) if is_disabled else []
        )

    async def delete_user(self, name: str) -> None:
        user = await self._find_user("delete_user", name)
        await self._keep_an_admin(user, Grants())
        await self._record("delete_user", user.name, user.grants)
        await self._directory.users.change(user, state="deleted", grants=Grants(), password_hash="")
        self._directory.cache.clear()

    async def sign_out(self, name: str) -> int:
        """End the sessions of a user, and those of a provider's accounts with this name. Return their number."""
        user, now = await self._directory.users.get(name), self._directory.clock()
        sessions = [token for token in await self._directory.tokens.find(_SESSIONS, user.name) if token.is_valid(now)]
        if user.state == "deleted" and not sessions:
            raise NotFound(f"there is no user or session with the name {name!r:.80}")
        roles = [grants_of_groups(self._directory.config.group_roles, s.groups) for s in sessions if s.subject]
        for grants in roles if user.state == "deleted" and roles else [user.grants, *roles]:
            self._require("sign_out_user", user.name, grants)
        await self._record("sign_out_user", user.name, user.grants)
        await self._revoke(sessions)
        return len(sessions)

    async def tokens(self) -> list[Token]:
        """Return the API tokens and enrolment tokens that are not revoked."""
        tokens = await self._directory.tokens.find(["api", "enrolment"])
        return [token for token in tokens if self._admin.grants.may_manage(token.grants)]

    async def add_token(self, name: str, grants: Grants, seconds: float | None = None) -> str:
        """Create an API token that is valid for some seconds or until it is revoked, and return its secret."""
        if not grants.items:
            raise InvalidValue("a token needs at least one role")
        self._require("add_token", name, grants)
        name, now = check_name(name), self._directory.clock()
        if any(token.is_valid(now) for token in await self._directory.tokens.find(["api"], name)):
            raise Conflict(f"the token {name} exists already: revoke it, or choose another name")
        await self._record("add_token", name, grants)
        expires_at = NEVER if seconds is None else round(min(now + seconds * 1000, NEVER))
        token = Token(kind="api", name=name, grants=grants, created_by=self._creator, expires_at=expires_at)
        return await self._directory.tokens.issue(token)

    async def revoke_token(self, name: str) -> None:
        tokens = [token for token in await self.tokens() if token.name == normalize_name(name)]
        if not tokens:
            raise NotFound(f"there is no token {name!r:.80} in your tenants")
        await self._record("revoke_token", tokens[-1].name, tokens[-1].grants)
        await self._revoke(tokens)

    async def audit_records(self, start: int, end: int, *, actor: str = "", limit: int) -> list[Record]:
        """Return the latest records of a time range. Those without a tenant are for admins of all tenants."""
        grants = self._admin.grants
        tenants = [tenant for tenant in grants.tenants if tenant and grants.allow(Action.MANAGE_ACCESS, tenant)]
        selection = None if grants.allow(Action.MANAGE_ACCESS, None) else tenants
        return await read_latest(self._directory.pool, start, end, tenants=selection, actor=actor, limit=limit)

    async def verify_audit_log(self, logged_heads: Collection[str] = ()) -> Verification:
        self._require("verify_audit_log", "", Grants())
        return await verify_retained_records(self._directory, logged_heads)

    @property
    def _creator(self) -> str:
        name, method = self._admin.name, self._admin.method
        return name if name == method == "owner" else f"{name} ({method})"

    async def _find_user(self, action: str, name: str) -> User:
        user = await self._directory.users.get(name)
        if user.state == "deleted":
            raise NotFound(f"there is no user {name!r:.80}")
        self._require(action, user.name, user.grants)
        return user

    async def _keep_an_admin(self, user: User, remaining: Grants) -> None:
        """Refuse that admins give up a tenant that no other user manages. An admin who changes others remains."""
        if self._admin.name != user.name or self._admin.method not in _USER_METHODS:
            return
        others = [other for other in await self._directory.users.all() if other.name != user.name]
        can_sign_in = [other for other in others if other.password_hash or self._admin.method != "password"]
        successors = [remaining, *(other.grants for other in can_sign_in if other.state == "active")]
        for grant in user.grants.items:
            if grant.role is Role.ADMIN and not any(
                own.allow(Action.MANAGE_ACCESS, grant.tenant) for own in successors
            ):
                raise Conflict(f"{user.name} is the only user with the role {grant}: give it to another user first")

    def _require(self, action: str, name: str, grants: Grants) -> None:
        if not self._admin.grants.may_manage(grants):
            self._directory.audit.record_repeated(Event.of(self._admin, action, target=name, outcome="refused"))
            roles = ", ".join(self._admin.grants.texts) or "no role"
            raise Forbidden(
                "not allowed: this needs the role admin for every tenant that it concerns, and "
                f"{self._admin.name} has {roles}"
            )

    async def _record(self, action: str, name: str, grants: Grants, previous: Grants | None = None) -> None:
        tenants = grants.tenants | (previous or grants).tenants
        tenant = (tenants.pop() if len(tenants) == 1 else None) or ""
        target = f"{name}: {' '.join(grants.texts)}" if grants.items else name
        await self._directory.audit.record(Event.of(self._admin, action, tenant=tenant, target=target))

    async def _revoke(self, tokens: Collection[Token]) -> None:
        await self._directory.tokens.revoke(tokens)
        self._directory.cache.clear()

    async def _issue_invitation(self, name: str, password_version: int) -> str:
        expires_at = self._directory.clock() + _INVITATION_LIFETIME
        return await self._directory.tokens.issue(
            Token(
                kind="invitation",
                name=name,
                password_version=password_version,
                created_by=self._creator,
                expires_at=expires_at,
            )
        )
