"""Identification of the client of a request."""

import hmac
from base64 import b64decode
from dataclasses import replace

from starlette.requests import cookie_parser

from spanhouse_access.directory import Directory
from spanhouse_access.errors import INVALID_CREDENTIALS, Unauthenticated
from spanhouse_access.identity import OWNER_GRANTS, Identity, Method
from spanhouse_access.origin import Origin
from spanhouse_access.roles import Grants, grants_of_groups
from spanhouse_access.tokens import PREFIX, create_secret, hash_secret, is_agent_secret, is_secret
from spanhouse_access.users import normalize_name


def cookie_name(origin: Origin) -> str:
    """Return the name of the session cookie. It contains the port, because browsers send cookies to all ports."""
    port = origin.host.rpartition(":")[2]
    name = f"spanhouse_session_{port}" if port.isascii() and port.isdecimal() else "spanhouse_session"
    name += origin.config.path_prefix.replace("/", "_")  # a host may have several installations
    if not origin.is_https:
        return name
    return f"__Secure-{name}" if origin.config.path_prefix else f"__Host-{name}"  # `__Host-` requires the path /


def parse_authorization(header: str) -> str:
    """Return the bearer token in a header, or the password of basic authentication, or ""."""
    scheme, _, value = header.strip().partition(" ")
    if scheme.lower() != "basic":
        return value.strip() if scheme.lower() == "bearer" else ""
    try:
        return b64decode(value).decode(errors="replace").partition(":")[2].strip()
    except ValueError:
        return ""


class Authentication:
    """Identifies clients. owner_token: makes a client on this machine an admin, until the process ends."""

    def __init__(self, directory: Directory) -> None:
        self._directory = directory
        self._config = directory.config
        self.owner_token = create_secret()

    async def identify(self, origin: Origin) -> Identity:
        """Return the client by its token, session, proxy or certificate, in this order.

        Raises Unauthenticated for a wrong token if credentials are required. Raises StoreError.
        """
        identity = (
            await self._by_authorization(origin)
            or await self._by_cookie(origin)
            or await self._by_proxy(origin)
            or await self._by_certificate(origin)
        )
        claims_token = origin.headers.get("authorization") and not origin.is_from_proxy
        if not identity and claims_token and self._config.is_required:
            raise Unauthenticated(
                "the header Authorization contains no API token: send `Bearer TOKEN`, or the token as the password of "
                "basic authentication"
            )
        return replace(identity or self.nobody(origin), address=origin.address)

    def nobody(self, origin: Origin) -> Identity:
        """Return the client of a request as if it had no credentials."""
        reason = "the option `access` is `required`" if self._config.is_required else origin.why_not_local
        return Identity("", "anonymous" if reason else "local", origin.address, why_not_local=reason or "")

    def is_owner(self, origin: Origin) -> bool:
        secret = parse_authorization(origin.headers.get("authorization", ""))
        return hmac.compare_digest(secret.encode(), self.owner_token.encode()) and origin.is_from_loopback

    async def identify_secret(self, secret: str) -> Identity | None:
        """Return the client with the secret of a valid session or API token. Raises StoreError."""
        token = await self._directory.cache.token(hash_secret(secret)) if is_secret(secret) else None
        if token is None or not token.is_valid(self._directory.clock()):
            return None
        if token.kind == "api":
            return Identity(token.name, "token", grants=token.grants, token_hash=token.hash)
        if token.kind == "provider_session":
            grants = grants_of_groups(self._config.group_roles, token.groups)
            return Identity(token.name, "provider", grants=grants, groups=token.groups, token_hash=token.hash)
        user = await self._directory.cache.user(token.name)
        if user.password_version < token.password_version:  # another process has just changed the password
            user = await self._directory.users.get(token.name)
        if token.kind != "session" or user.state != "active" or user.password_version != token.password_version:
            return None
        return Identity(user.name, "password", grants=user.grants, token_hash=token.hash)

    async def _by_authorization(self, origin: Origin) -> Identity | None:
        if not (header := origin.headers.get("authorization")):
            return None
        secret = parse_authorization(header)
        if self.is_owner(origin):
            return Identity("owner", "owner", grants=OWNER_GRANTS)
        if (identity := await self.identify_secret(secret)) and identity.method == "token":
            return identity
        # Anything but a token is ignored: proxies pass on the credentials with which their own users have signed in.
        if self._config.is_required and is_secret(secret):
            token = await self._directory.cache.token(hash_secret(secret))
            if token and token.kind == "enrolment":
                raise Unauthenticated("an enrolment token can only enrol agents; use an API token")
            raise Unauthenticated(INVALID_CREDENTIALS)
        if self._config.is_required and is_agent_secret(secret):
            raise Unauthenticated("the token of an enrolled agent is only valid at the port for OTLP/HTTP")
        if self._config.is_required and secret.startswith(PREFIX):
            raise Unauthenticated(f"the API token is incomplete or too long: 43 characters follow {PREFIX}")
        return None

    async def _by_cookie(self, origin: Origin) -> Identity | None:
        cookies = "; ".join(origin.headers.getlist("cookie"))
        return await self.identify_secret(cookie_parser(cookies).get(cookie_name(origin), "")) if cookies else None

    async def _by_proxy(self, origin: Origin) -> Identity | None:
        user_header, groups_header = self._config.proxy_user_header, self._config.proxy_groups_header
        if not user_header or not (name := _decode(origin.proxy_header(user_header)).strip()):
            return None
        if len(origin.headers.getlist(user_header)) > 1:
            raise Unauthenticated(f"the header {user_header} occurs twice: the proxy must replace that of the client")
        if not groups_header:
            return await self._by_name(name, "proxy")
        groups = tuple(filter(None, map(str.strip, _decode(origin.proxy_header(groups_header)).split(","))))
        grants = grants_of_groups(self._config.group_roles, groups)
        return Identity(normalize_name(name), "proxy", grants=grants, groups=groups)

    async def _by_certificate(self, origin: Origin) -> Identity | None:
        identity = await self._by_name(origin.certificate or "", "certificate")
        # With `tls_client_ca`, local requests need a certificate too. One without roles does not take their rights.
        return None if identity and not identity.grants.items and self.nobody(origin).method == "local" else identity

    async def _by_name(self, name: str, method: Method) -> Identity | None:
        """Return a client whose name was verified elsewhere, with the roles of the user of that name."""
        if not name:
            return None
        user = await self._directory.cache.user(normalize_name(name))
        return Identity(user.name, method, grants=user.grants if user.state == "active" else Grants())


def _decode(header: str) -> str:
    """Return the text of a header that is UTF-8, which the web server has read as Latin-1."""
    try:
        return header.encode("latin-1").decode()
    except UnicodeError:
        return header
