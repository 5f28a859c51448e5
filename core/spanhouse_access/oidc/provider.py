"""The two steps of a sign-in: to the provider, and back with a code."""

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from authlib.integrations.httpx_client import OAuth2Auth, OAuth2ClientAuth
from authlib.oauth2.rfc6749.parameters import prepare_grant_uri
from authlib.oauth2.rfc7636 import create_s256_code_challenge

from spanhouse_access.config import ProviderConfig
from spanhouse_access.errors import ProviderError
from spanhouse_access.oidc.attempt import Attempt
from spanhouse_access.oidc.claims import Claims, find_groups, find_name, is_withheld, read_id_token
from spanhouse_access.oidc.discovery import Discovery, Metadata
from spanhouse_access.oidc.transport import Reply, Transport

logger = logging.getLogger("spanhouse")

_SCOPES = ("openid", "profile", "email")
_BASIC, _POST = "client_secret_basic", "client_secret_post"


@dataclass(frozen=True, slots=True)
class Account:
    """A user whom the provider has verified. subject: the issuer and `sub`, which identify the user.

    are_groups_withheld: the user has groups, but the provider has not sent them.
    """

    name: str
    subject: str
    groups: list[str]
    are_groups_withheld: bool = False


class Provider:
    """Spanhouse as the client of a provider. All methods raise ProviderError."""

    def __init__(self, config: ProviderConfig, redirect_uri: str, clock: Callable[[], int]) -> None:
        self._config = config
        self._redirect_uri = redirect_uri
        self._clock = clock
        self._transport = Transport()
        self._discovery = Discovery(config.issuer, self._transport, clock)
        self._accepted_method = _BASIC

    async def authorization_url(self, attempt: Attempt) -> str:
        """Return the address at which the user signs in."""
        metadata = await self._discovery.metadata()
        return prepare_grant_uri(
            metadata.authorization_endpoint,
            self._config.client_id,
            response_type="code",
            redirect_uri=self._redirect_uri,
            scope=self._scopes(metadata, attempt),
            state=attempt.state,
            nonce=attempt.nonce,
            code_challenge=create_s256_code_challenge(attempt.code_verifier),
            code_challenge_method="S256",
        )

    async def attempt_after_invalid_scope(self, attempt: Attempt) -> Attempt | None:
        """Return an attempt without the scope for groups, or None if the rejected one did not request it.

        A provider lists the scopes of all its clients. The rejection counts only for this browser, which can forge it.
        """
        if self._scopes(await self._discovery.metadata(), attempt) == _SCOPES:
            return None
        logger.info("the provider has rejected the scope %s; trying again without it", self._config.groups_claim)
        return Attempt.create(attempt.next_path, omits_groups_scope=True)

    async def redeem(self, attempt: Attempt, code: str) -> Account:
        """Return the account for the code with which the browser has come back."""
        metadata, claim = await self._discovery.metadata(), self._config.groups_claim
        form = {
            "grant_type": "authorization_code",
            "code": code,
            "redirect_uri": self._redirect_uri,
            "code_verifier": attempt.code_verifier,
        }
        tokens = (await self._request_tokens(metadata, form)).require_document()
        claims = read_id_token(
            tokens.get("id_token"),
            issuer=metadata.issuer,
            client_id=self._config.client_id,
            nonce=attempt.nonce,
            now=self._clock() // 1000,
        )
        name, groups = find_name(claims), find_groups(claims, claim)
        if name is None or groups is None:
            info = await self._request_user_info(metadata, tokens, claims["sub"])
            name, groups = name or find_name(info), find_groups(info, claim) if groups is None else groups
        name = name or claims["sub"]
        are_groups_withheld = groups is None and is_withheld(claims, claim)
        if are_groups_withheld:
            logger.warning(
                "the provider has withheld the claim %s of %.200r, who has too many groups; to give this user roles, "
                "let it send only the groups that are assigned to the application, or use app roles",
                claim,
                name,
            )
        elif groups is None:
            logger.info("the provider has sent no claim %s for %.200r; it has sent %.500s", claim, name, sorted(claims))
        return Account(name, f"{metadata.issuer} {claims['sub']}", groups or [], are_groups_withheld)

    def _scopes(self, metadata: Metadata, attempt: Attempt) -> tuple[str, ...]:
        claim = self._config.groups_claim
        # Some providers send groups only for a scope of that name, and others reject scopes that they do not know.
        is_offered = claim in (metadata.scopes_supported or ()) and claim not in _SCOPES
        return (*_SCOPES, claim) if is_offered and not attempt.omits_groups_scope else _SCOPES

    async def _request_tokens(self, metadata: Metadata, form: Mapping[str, str]) -> Reply:
        secret = self._read_secret()
        # A provider lists the methods of all its clients, and may accept only one from this client.
        offered = metadata.token_endpoint_auth_methods_supported or ()
        methods = [method for method in (_BASIC, _POST) if method in offered] or [_BASIC, _POST]
        for method in sorted(methods, key=lambda method: method != self._accepted_method) if secret else ["none"]:
            auth = OAuth2ClientAuth(self._config.client_id, secret, method)
            reply = await self._transport.request(metadata.token_endpoint, auth=auth, form=form)
            if reply.status == 200:
                self._accepted_method = method
            if reply.status != 401 and reply.error != "invalid_client":
                break
        return reply

    async def _request_user_info(self, metadata: Metadata, tokens: Mapping[str, Any], subject: str) -> Claims:
        token = tokens.get("access_token")
        if not (metadata.userinfo_endpoint and isinstance(token, str) and token and token.isascii()):
            return {}
        reply = await self._transport.request(metadata.userinfo_endpoint, auth=OAuth2Auth({"access_token": token}))
        if reply.status in (401, 403):  # some providers allow this only for other kinds of tokens
            logger.warning("%s has answered %d; using only the ID token", reply.url, reply.status)
            return {}
        info = reply.require_document()
        if info.get("sub") != subject:
            raise ProviderError("invalid", "the user info has another sub than the ID token")
        return info

    def _read_secret(self) -> str | None:
        if (path := self._config.client_secret_file) is None:
            return None
        try:
            secret = path.read_text("utf-8-sig").strip()
        except (OSError, UnicodeError) as error:
            reason = error.strerror if isinstance(error, OSError) else "it is not UTF-8"
            raise ProviderError("invalid", f"cannot read the client secret in {path}: {reason}") from None
        if not secret:
            raise ProviderError("invalid", f"the file {path} with the client secret is empty")
        return secret
