"""HTTP requests to recipients, with their credentials, redirects and errors."""

import json
import time
from collections.abc import Mapping
from contextlib import suppress
from email.utils import parsedate_to_datetime
from typing import Any, NamedTuple
from urllib.parse import quote_plus, unquote, urlencode, urljoin

from pydantic import SecretStr
lazy import httpx2

from spanhouse_alerting.delivery.exchange import DeliveryError, Exchange, read_file, run_exchange
from spanhouse_alerting.delivery.http_connection import basic_auth, check_headers, open_response
from spanhouse_alerting.files.connections import Connection, HttpConfig, OAuth2, check_url
from spanhouse_alerting.records.notification import Attempt

# These say nothing about the message. A proxy answers 404 during a deployment, and somebody can correct a key.
_CORRECTABLE = (401, 403, 404, 407)
_RETRYABLE = (*_CORRECTABLE, 408, 421, 425, 429)
_MAX_BODY_BYTES = 1 << 20
_MAX_REDIRECTS = 10
_MAX_RETRY_SECONDS = 300
_MIN_TOKEN_LENGTH = 16
_TOKEN_MARGIN_SECONDS = 30


class Response(NamedTuple):
    """The successful response of a receiver.

    status: such as `200 OK`.
    json: the body, if it was read and is a JSON object.
    """

    status: str
    json: Mapping[str, Any]


class HttpError(DeliveryError):
    """Raised for a status other than 2xx. json: the body, if it is a JSON object."""

    def __init__(self, response: httpx2.Response, detail: str) -> None:
        status = response.status_code
        super().__init__(
            f"{_status_of(response)}{': ' if detail else ''}{detail}",
            is_permanent=status < 500 and status not in _RETRYABLE,
            needs_correction=status in _CORRECTABLE,
            retry_after=parse_retry_after(response.headers.get("Retry-After", "")),
        )
        self.status, self.json = status, _parse_object(detail)


async def request_url(url: str) -> Attempt:
    """Send a GET request, as the monitors of heartbeats expect."""
    return await run_exchange(
        "heartbeat",
        lambda exchange: request(exchange, exchange.reveal(SecretStr(url)), HttpConfig(), method="GET").status,
        lambda: time.time_ns() // 1_000_000,
    )


def request(
    exchange: Exchange,
    url: str,
    config: HttpConfig,
    payload: object = None,
    headers: Mapping[str, str] | None = None,
    *,
    method: str = "POST",
    reads_body: bool = False,
) -> Response:
    """Send bytes, or another payload as JSON. Raises DeliveryError.

    reads_body: waiting for a body that does not matter could turn a delivery into a timeout, and so repeat it.
    """
    target = _parse(exchange, url)
    public_headers = check_headers(headers or {})
    if payload is None or isinstance(payload, bytes):
        content = payload
    else:
        content, public_headers["Content-Type"] = encode_json(payload), "application/json"
    credentials = check_headers(_configured_headers(exchange, target, config))
    if "Authorization" in public_headers:
        credentials["Authorization"] = public_headers.pop("Authorization")
    for _ in range(_MAX_REDIRECTS + 1):
        all_headers = public_headers.copy()
        all_headers.update(credentials)
        with open_response(exchange, config, method, target, all_headers, content) as response:
            if response.is_success:
                return Response(_status_of(response), _parse_object(_read(response) if reads_body else ""))
            # Only 303 says that the request was processed. After 301 or 302, a GET would lose the message.
            if response.status_code == 303 and config.follow_redirects and method != "GET":
                return Response(_status_of(response), {})
            if config.oauth2 and response.status_code in _CORRECTABLE:
                config.oauth2.token.expires_at = 0
            previous, target = target, _follow(exchange, response, target, config)
        if target.raw_host != previous.raw_host:
            credentials.clear()
    raise DeliveryError(f"more than {_MAX_REDIRECTS} redirects", needs_correction=True)


def encode_json(payload: object) -> bytes:
    return json.dumps(payload, ensure_ascii=False).encode(errors="replace")


def parse_retry_after(text: str) -> int:
    """Convert seconds or a date to the milliseconds that a recipient asks to wait, up to five minutes."""
    seconds = 0.0
    try:
        seconds = float(text)
    except ValueError:
        with suppress(ValueError):
            seconds = parsedate_to_datetime(text).timestamp() - time.time()
    return int(min(seconds, _MAX_RETRY_SECONDS) * 1000) if seconds > 0 else 0


def _follow(exchange: Exchange, response: httpx2.Response, source: httpx2.URL, config: HttpConfig) -> httpx2.URL:
    """Return the target of a redirect. Raises DeliveryError for any other response."""
    if not response.has_redirect_location:
        raise HttpError(response, _read(response))
    if not config.follow_redirects:
        raise HttpError(response, "redirects are not followed")
    target = _parse(exchange, urljoin(str(source), response.headers["Location"]))
    if (source.scheme, target.scheme) == ("https", "http"):
        raise DeliveryError("a redirect from HTTPS to HTTP is not followed", needs_correction=True)
    return target


def _status_of(response: httpx2.Response) -> str:
    return f"{response.status_code} {response.reason_phrase}"


def _read(response: httpx2.Response) -> str:
    """Return the beginning of the decompressed body."""
    return next(response.iter_bytes(_MAX_BODY_BYTES), b"").decode(errors="replace")


def _parse_object(text: str) -> Mapping[str, Any]:
    with suppress(ValueError):
        if isinstance(value := json.loads(text), dict):
            return value
    return {}


def _parse(exchange: Exchange, url: str) -> httpx2.URL:
    try:
        parts = httpx2.URL(check_url(url))
    except (httpx2.InvalidURL, ValueError) as error:
        raise DeliveryError("the URL is not a valid http:// or https:// URL", needs_correction=True) from error
    path, _, query = parts.raw_path.decode().partition("?")
    tokens = [segment for segment in path.split("/") if len(segment) >= _MIN_TOKEN_LENGTH]
    # A flag is no secret, and masking it would mangle JSON.
    values = [pair.partition("=")[2] for pair in query.split("&") if not pair.endswith("=true")]
    exchange.conceal(parts.raw_path.decode(), path, *tokens, *values)
    return parts


def _configured_headers(exchange: Exchange, target: httpx2.URL, config: HttpConfig) -> dict[str, str]:
    headers = {
        name: ", ".join(
            [*header.values, *map(exchange.reveal, header.secrets), *(exchange.reveal(None, f) for f in header.files)]
        )
        for name, header in config.http_headers.items()
    }
    if basic := config.basic_auth:
        username = read_file(basic.username_file) if basic.username_file else basic.username
        password = exchange.reveal(basic.password, basic.password_file)
        headers["Authorization"] = basic_auth(exchange, f"{username}:{password}")
    elif authorization := config.authorization:
        credentials = exchange.reveal(authorization.credentials, authorization.credentials_file)
        headers["Authorization"] = f"{authorization.type or 'Bearer'} {credentials}"
    elif config.oauth2:
        headers["Authorization"] = f"Bearer {_access_token(exchange, config.oauth2)}"
    elif token := exchange.reveal(config.bearer_token, config.bearer_token_file):
        headers["Authorization"] = f"Bearer {token}"
    elif target.userinfo:
        headers["Authorization"] = basic_auth(exchange, unquote(target.userinfo))
    return headers


def _access_token(exchange: Exchange, config: OAuth2) -> str:
    token = config.token
    if time.monotonic() >= token.expires_at:
        try:
            grant = _request_token(exchange, config)
        except DeliveryError as error:
            raise DeliveryError(
                f"oauth2: {error}", needs_correction=error.is_permanent or error.needs_correction
            ) from error
        if not grant.get("access_token"):
            raise DeliveryError("oauth2: the response has no access_token", needs_correction=True)
        token.value = SecretStr(str(grant["access_token"]))
        token.expires_at = time.monotonic() + float(grant.get("expires_in") or "inf") - _TOKEN_MARGIN_SECONDS
    return exchange.reveal(token.value)


def _request_token(exchange: Exchange, config: OAuth2) -> Mapping[str, Any]:
    """Use the client credentials grant of RFC 6749. Some providers accept the credentials only in the form."""
    url, secret = exchange.reveal(config.token_url), exchange.reveal(config.client_secret, config.client_secret_file)
    connection = {key: getattr(config, key) for key in Connection.model_fields}
    http_config = HttpConfig.model_construct(**connection, follow_redirects=False)
    scope = {"scope": " ".join(config.scopes)} if config.scopes else {}

    def post(fields: Mapping[str, str], **headers: str) -> Mapping[str, Any]:
        form = urlencode({"grant_type": "client_credentials", **scope, **config.endpoint_params, **fields})
        headers |= {"Content-Type": "application/x-www-form-urlencoded", "Accept": "application/json"}
        return request(exchange, url, http_config, form.encode(), headers, reads_body=True).json

    try:
        return post({}, Authorization=basic_auth(exchange, f"{quote_plus(config.client_id)}:{quote_plus(secret)}"))
    except HttpError:
        return post({"client_id": config.client_id, "client_secret": secret})
