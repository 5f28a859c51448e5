"""Signing in and out, and setting passwords."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace

import anyio
from anyio import to_thread

from spanhouse_access.audit.records import Event
from spanhouse_access.directory import Directory
from spanhouse_access.errors import INVALID_CREDENTIALS, Forbidden, Unauthenticated
from spanhouse_access.identity import Identity
from spanhouse_access.passwords import check_new_password, hash_password, verify_password
from spanhouse_access.throttle import Throttle
from spanhouse_access.tokens import Token, hash_secret, is_secret
from spanhouse_access.users import User, normalize_name

# A provider does not report that it has removed a user or a group.
_MAX_PROVIDER_SECONDS = 12 * 3600
_MAX_COOKIE_SECONDS = 400 * 86_400  # the limit of browsers


@dataclass(frozen=True, slots=True)
class Session:
    """The secret for the cookie, and the seconds for which it is valid."""

    secret: str = field(repr=False)
    seconds: int


class Sessions:
    """Starts and ends sessions. All methods raise AccessError and StoreError."""

    def __init__(self, directory: Directory) -> None:
        self._directory = directory
        self._throttle = Throttle(directory.clock)
        # One hash at a time limits the memory to 32 MiB, and leaves the other cores to ingest and queries.
        self._hashing = anyio.Lock()

    async def sign_in(self, name: str, password: str, address: str) -> Session:
        user = await self._verify(name, password, address)
        await self._record_sign_in(Identity(user.name, "password", address))
        return await self._start(user)

    async def sign_in_with_token(self, secret: str, address: str) -> Session:
        """Return an API token as a session, for a screen on the wall. It lasts as long as the token."""
        token, now = await self._directory.cache.token(hash_secret(secret)), self._directory.clock()
        if token is None or token.kind != "api" or not token.is_valid(now):
            self.record_failed_sign_in(Identity("", "token", address))
            raise Unauthenticated(INVALID_CREDENTIALS)
        await self._record_sign_in(Identity(token.name, "token", address))
        return Session(secret, min((token.expires_at - now) // 1000, _MAX_COOKIE_SECONDS))

    async def sign_in_from_provider(self, name: str, subject: str, groups: Iterable[str], address: str) -> Session:
        """Start a session for an account that a provider has verified. subject: its issuer and `sub`."""
        name = normalize_name(name)
        await self._record_sign_in(Identity(name, "provider", address), subject)
        token = Token(kind="provider_session", name=name, subject=subject, groups=tuple(groups))
        return await self._issue(token, min(self._directory.config.session_lifetime, _MAX_PROVIDER_SECONDS))

    async def sign_out(self, identity: Identity) -> None:
        """End the session of a client. An API token stays valid."""
        if identity.method in ("password", "provider") and (
            token := await self._directory.tokens.get(identity.token_hash)
        ):
            await self._directory.audit.record(Event.of(identity, "sign_out"))
            await self._directory.tokens.revoke([token])
            self._directory.cache.clear()

    async def find_invited(self, invitation: str) -> User:
        """Return the user of an invitation that is valid."""
        if not is_secret(invitation):
            raise Unauthenticated("this link is incomplete or was changed: copy the whole link of the invitation")
        token = await self._directory.tokens.get(hash_secret(invitation))
        if token and token.kind == "invitation" and token.is_valid(self._directory.clock()):
            user = await self._directory.users.get(token.name)
            if user.state == "active" and user.password_version == token.password_version:
                return user
        raise Unauthenticated("this invitation was used, replaced or has expired: ask an admin for a new one")

    async def accept_invitation(self, invitation: str, password: str, address: str) -> Session:
        check_new_password(password, (await self.find_invited(invitation)).name)
        async with self._hashing:
            return await self._set_password(await self.find_invited(invitation), password, address)

    async def change_password(self, identity: Identity, current: str, password: str) -> Session:
        """Set the password of a client, end all its sessions, and start a new one."""
        if identity.method != "password":
            raise Forbidden("only users who have signed in with a password can change it")
        check_new_password(password, identity.name)
        try:
            user = await self._verify(identity.name, current, identity.address)
        except Unauthenticated:  # the session is still valid
            raise Forbidden("the current password is wrong") from None
        async with self._hashing:
            return await self._set_password(user, password, identity.address)

    def record_failed_sign_in(self, client: Identity) -> None:
        self._directory.metrics.sign_ins.labels(client.method, "refused").inc()
        audit = self._directory.audit
        record = audit.record_later if client.method == "password" else audit.record_repeated  # others have no throttle
        record(Event.of(client, "sign_in", outcome="refused"))

    async def _record_sign_in(self, client: Identity, subject: str = "") -> None:
        await self._directory.audit.record(Event.of(client, "sign_in", target=subject))
        self._directory.metrics.sign_ins.labels(client.method, "allowed").inc()

    async def _verify(self, name: str, password: str, address: str) -> User:
        self._throttle.check(address)
        async with self._hashing:
            self._throttle.check(address)  # the requests that have waited before this one may have failed
            user = await self._directory.users.get(name)
            with anyio.CancelScope(shield=True):  # a client that disconnects has still used a try
                if await to_thread.run_sync(verify_password, password, user.password_hash) and user.state == "active":
                    return user
                self._throttle.count_failure(address)
                # An unknown name may be a password in the wrong field.
                client = Identity("" if user.state == "deleted" else user.name, "password", address)
                self.record_failed_sign_in(client)
        raise Unauthenticated("the name or the password is wrong")

    async def _set_password(self, user: User, password: str, address: str) -> Session:
        password_hash = await to_thread.run_sync(hash_password, password)
        await self._directory.audit.record(Event.of(Identity(user.name, "password", address), "set_password"))
        version = await self._directory.users.change(user, password_hash=password_hash)
        self._directory.cache.clear()
        return await self._start(replace(user, password_version=version))

    async def _start(self, user: User) -> Session:
        token = Token(kind="session", name=user.name, password_version=user.password_version)
        return await self._issue(token, self._directory.config.session_lifetime)

    async def _issue(self, token: Token, seconds: float) -> Session:
        expires_at = self._directory.clock() + round(seconds * 1000)
        return Session(await self._directory.tokens.issue(replace(token, expires_at=expires_at)), round(seconds))
