"""Endpoints that send a browser to the OpenID Connect provider, and receive it when it comes back."""

import hmac
import logging
from functools import partial
from urllib.parse import urlencode, urlsplit

from pydantic import Field
from spanhouse_access.authentication import cookie_name
from spanhouse_access.config import ProviderConfig
from spanhouse_access.control import AccessControl
from spanhouse_access.errors import ProviderError
from spanhouse_access.identity import Identity
from spanhouse_access.oidc.attempt import Attempt
from spanhouse_access.origin import Origin
from spanhouse_access.roles import EVERYBODY
from spanhouse_storage import StoreError
from starlette.requests import Request, cookie_parser
from starlette.responses import RedirectResponse, Response
lazy from spanhouse_access.oidc.provider import Provider

from spanhouse_query.access.session_cookie import set_cookie, set_session_cookie
from spanhouse_query.http_api.adapter import EndpointAdapter
from spanhouse_query.http_api.admission import Audience
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import Parameters

logger = logging.getLogger("spanhouse")

_START, _CALLBACK = "/sign-in/provider", "/sign-in/callback"
_ATTEMPT_SECONDS = 7 * 86_400  # a tab whose session ends at night waits at the provider until its user is back
_MAX_COOKIE_BYTES = 4000  # of all attempts; nginx accepts headers of 8 KiB


class StartParameters(Parameters):
    next: str = Field("/", description="Path within Spanhouse that the browser opens after the sign-in.")
    moved: bool = Field(False, description="Set when the browser has been sent to `public_url`.")


class CallbackParameters(Parameters):
    state: str = ""
    code: str = Field("", repr=False)
    error: str = ""
    error_description: str = ""


class ProviderAdapter(EndpointAdapter):
    """Ignores unknown parameters, because providers add their own."""

    async def _parse_parameters(self, request: Request, now: int) -> Parameters:
        return self._parse_known_parameters(request, request.query_params.multi_items(), now)


class ProviderSignIn:
    def __init__(self, access: AccessControl, config: ProviderConfig) -> None:
        self._access = access
        self._name = config.name
        self._public_url = access.config.public_url or ""
        self._provider = Provider(config, self._public_url + _CALLBACK, access.directory.clock)
        self._uses_groups = bool(access.config.group_roles.keys() - {EVERYBODY})

    async def start_provider_sign_in(self, context: RequestContext, parameters: StartParameters) -> Response:
        origin, attempt = context.origin, Attempt.create(parameters.next)
        # The cookie must belong to the host to which the browser comes back. Only once: a proxy may rewrite `Host`.
        if origin.host != urlsplit(self._public_url).netloc and not parameters.moved:
            return _redirect(f"{self._public_url}{_START}?{urlencode({'next': attempt.next_path, 'moved': 'true'})}")
        try:
            return await self._send_to_provider(attempt, origin)
        except ProviderError as error:
            return self._fail(error, attempt, origin)

    async def finish_provider_sign_in(self, context: RequestContext, parameters: CallbackParameters) -> Response:
        origin, attempt = context.origin, _find_attempt(context.origin, parameters.state)
        try:
            response = await self._continue_sign_in(attempt, origin, parameters)
        except ProviderError as error:
            response = self._fail(error, attempt, origin)
        except StoreError as error:
            response = self._fail(ProviderError("unavailable", f"cannot store the session: {error}"), attempt, origin)
        if attempt:
            _set_cookie(response, origin, _name(origin, attempt), "")
        return response

    async def _send_to_provider(self, attempt: Attempt, origin: Origin) -> Response:
        response = _redirect(await self._provider.authorization_url(attempt))
        _remember(response, origin, attempt)
        return response

    async def _continue_sign_in(
        self, attempt: Attempt | None, origin: Origin, parameters: CallbackParameters
    ) -> Response:
        is_scope_invalid = parameters.error == "invalid_scope"
        if attempt and is_scope_invalid and (next_attempt := await self._provider.attempt_after_invalid_scope(attempt)):
            return await self._send_to_provider(next_attempt, origin)
        if parameters.error:
            raise _reported_error(parameters)
        if attempt is None:
            raise ProviderError("expired", "the browser has not begun this sign-in within the last 7 days")
        account = await self._provider.redeem(attempt, parameters.code)
        session = await self._access.sessions.sign_in_from_provider(
            account.name, account.subject, account.groups, origin.address
        )
        lacks_groups = account.are_groups_withheld and self._uses_groups
        path = _sign_in_page("too_many_groups", attempt) if lacks_groups else attempt.next_path
        return set_session_cookie(_redirect(path), origin, session)

    def _fail(self, error: ProviderError, attempt: Attempt | None, origin: Origin) -> Response:
        logger.warning("cannot sign in at %s: %s", self._name, error)
        self._access.sessions.record_failed_sign_in(Identity("", "provider", origin.address))
        return _redirect(_sign_in_page(error.code, attempt))


def _redirect(url: str) -> Response:
    return RedirectResponse(url, 303)


def _sign_in_page(error: str, attempt: Attempt | None) -> str:
    next_path = {"next": attempt.next_path} if attempt and attempt.next_path != "/" else {}
    return f"/sign-in?{urlencode({'error': error, **next_path})}"


def _reported_error(parameters: CallbackParameters) -> ProviderError:
    message = f"the browser has come back with {parameters.error!r:.80} {parameters.error_description!r:.300}"
    if parameters.error in ("server_error", "temporarily_unavailable"):
        return ProviderError("unavailable", message)
    return ProviderError("invalid" if parameters.error.startswith(("invalid_", "un")) else "refused", message)


def _remember(response: Response, origin: Origin, attempt: Attempt) -> None:
    """Set a cookie for this attempt alone, because several tabs may sign in at once. Delete the oldest of too many."""
    name = _name(origin, attempt)
    size = len(name) + len(attempt.cookie)
    for other, value in reversed(_attempt_cookies(origin).items()):
        size += len(other) + len(value)
        if size > _MAX_COOKIE_BYTES and (earlier := Attempt.from_cookie(value)):
            _set_cookie(response, origin, _name(origin, earlier), "")
    _set_cookie(response, origin, name, attempt.cookie)


def _find_attempt(origin: Origin, state: str) -> Attempt | None:
    attempts = filter(None, map(Attempt.from_cookie, _attempt_cookies(origin).values()))
    return next((attempt for attempt in attempts if hmac.compare_digest(attempt.state.encode(), state.encode())), None)


def _attempt_cookies(origin: Origin) -> dict[str, str]:
    cookies = cookie_parser("; ".join(origin.headers.getlist("cookie")))
    return {name: value for name, value in cookies.items() if name.startswith(f"{cookie_name(origin)}.")}


def _name(origin: Origin, attempt: Attempt) -> str:
    return f"{cookie_name(origin)}.{attempt.state[:8]}"


def _set_cookie(response: Response, origin: Origin, name: str, value: str) -> None:
    set_cookie(response, origin, name, value, _ATTEMPT_SECONDS if value else 0)


_endpoint = partial(
    Endpoint, permission=Audience.PUBLIC, prefix="", adapter=ProviderAdapter, success_status=303, is_query=False
)
ENDPOINTS = [
    _endpoint(
        f"GET {_START}", ProviderSignIn.start_provider_sign_in, "Send the browser to the OpenID Connect provider"
    ),
    _endpoint(f"GET {_CALLBACK}", ProviderSignIn.finish_provider_sign_in, "Start a session with the provider's code"),
]
