"""HTTP requests to recipients. Redirects are not followed, so a request only goes to a configured address."""

from __future__ import annotations

import base64
import json
import logging
import socket
import time
from collections.abc import Mapping
from contextlib import closing
from urllib.parse import unquote
from urllib.request import getproxies_environment, proxy_bypass_environment  # type: ignore[attr-defined]

from pydantic import SecretStr
from urllib3 import BaseHTTPResponse, HTTPHeaderDict
from urllib3.connection import HTTPConnection, HTTPSConnection
from urllib3.util import Url, parse_url

from spanhouse_alerting.delivery.exchange import DeliveryError, Exchange, create_tls_context, read_file, run_exchange
from spanhouse_alerting.files.connections import HttpConfig, check_url
from spanhouse_alerting.notification import Attempt

# These say nothing about the message. A proxy answers 404 during a deployment, and somebody can correct a key.
_CORRECTABLE = (401, 403, 404)
_RETRYABLE = (*_CORRECTABLE, 408, 429)
_MAX_BODY_BYTES = 65_536
_MIN_TOKEN_LENGTH = 16

# This warning quotes the URL, which is the secret of a webhook.
logging.getLogger("urllib3.connection").addFilter(lambda record: "parse headers (url=" not in str(record.msg))


class _Connection(HTTPConnection):
    exchange: Exchange

    def _new_conn(self) -> socket.socket:
        return self.exchange.connect(self.host, self.port)


class _TlsConnection(_Connection, HTTPSConnection):
    pass


async def request_url(url: str) -> Attempt:
    """Send a GET request, as the monitors of heartbeats expect."""
    return await run_exchange(
        "heartbeat",
        lambda exchange: request(exchange, exchange.reveal(SecretStr(url)), HttpConfig()),
        lambda: time.time_ns() // 1_000_000,
    )


def request(
    exchange: Exchange, url: str, config: HttpConfig, payload: object = None, headers: Mapping[str, str] | None = None
) -> str:
    """POST bytes or a payload as JSON, or GET without either. Return the status. Raises DeliveryError unless 2xx."""
    return request_with_body(exchange, url, config, payload, headers, reads_json=False)[0]


def request_with_body(
    exchange: Exchange,
    url: str,
    config: HttpConfig,
    payload: object,
    headers: Mapping[str, str] | None = None,
    *,
    reads_json: bool = True,
) -> tuple[str, str]:
    """Send a request like `request`. Return the status, and the body if it is JSON."""
    target = _parse(exchange, url)
    proxy = _find_proxy(exchange, target, config)
    all_headers = HTTPHeaderDict({"User-Agent": "Spanhouse", **(headers or {})})
    if payload is None or isinstance(payload, bytes):
        content = payload
    else:
        content, all_headers["Content-Type"] = json.dumps(payload).encode(), "application/json"
    all_headers.update(_configured_headers(exchange, target, config))
    path = target.request_uri
    if proxy and target.scheme == "http":
        path = f"http://{target.netloc}{path}"
        all_headers.update(_proxy_headers(exchange, proxy))
    method = "GET" if content is None else "POST"
    with closing(_create_connection(exchange, target, proxy, config)) as connection:
        connection.request(method, path, content, all_headers, preload_content=False)
        with connection.getresponse() as response:
            status = f"{response.status} {response.reason}"
            if not 200 <= response.status < 300:
                is_permanent = response.status < 500 and response.status not in _RETRYABLE
                detail = "redirects are not followed" if 300 <= response.status < 400 else _read(response)
                raise DeliveryError(
                    f"{status}: {detail}" if detail else status,
                    is_permanent=is_permanent,
                    needs_correction=response.status in _CORRECTABLE,
                    retry_after=_retry_after(response),
                )
            # Waiting for a body that does not matter could turn a delivery into a timeout, and so repeat it.
            return status, _read(response) if reads_json and "json" in response.headers.get("Content-Type", "") else ""


def _retry_after(response: BaseHTTPResponse) -> int:
    """Return how long a recipient asks to wait, up to five minutes. Dates in the header are ignored."""
    seconds = response.headers.get("Retry-After", "").strip()
    return min(int(seconds[:9]), 300) * 1000 if seconds.isdecimal() else 0


def _read(response: BaseHTTPResponse) -> str:
    return response.read(_MAX_BODY_BYTES).decode(errors="replace")


def _parse(exchange: Exchange, url: str) -> Url:
    try:
        parts = parse_url(check_url(url))
    except ValueError as error:
        raise DeliveryError("the URL is not a valid http:// or https:// URL", is_permanent=True) from error
    tokens = [segment for segment in (parts.path or "").split("/") if len(segment) >= _MIN_TOKEN_LENGTH]
    # A flag is no secret, and masking it would mangle JSON.
    values = [pair.partition("=")[2] for pair in (parts.query or "").split("&") if not pair.endswith("=true")]
    exchange.conceal(parts.request_uri, parts.path or "", *tokens, *values)
    return parts


def _find_proxy(exchange: Exchange, target: Url, config: HttpConfig) -> Url | None:
    if config.proxy_from_environment:
        proxies = getproxies_environment()
    else:
        proxies = {str(target.scheme): exchange.reveal(config.proxy_url), "no": config.no_proxy}
    url = proxies.get(str(target.scheme))
    if not url or proxy_bypass_environment(target.netloc, proxies):
        return None
    proxy = _parse(exchange, url if "://" in url else f"http://{url}")
    if proxy.scheme != "http":
        raise DeliveryError("only http:// proxies are supported", is_permanent=True)
    return proxy


def _create_connection(exchange: Exchange, target: Url, proxy: Url | None, config: HttpConfig) -> _Connection:
    connection: _Connection
    if target.scheme == "https":
        tls = config.tls_config
        connection = _TlsConnection(
            *_address(proxy or target), ssl_context=create_tls_context(tls), server_hostname=tls.server_name or None
        )
        if proxy:
            connection.set_tunnel(*_address(target), headers=_proxy_headers(exchange, proxy))
    else:
        connection = _Connection(*_address(proxy or target))
    connection.exchange = exchange
    return connection


def _address(url: Url) -> tuple[str, int]:
    return str(url.host).strip("[]"), url.port or (443 if url.scheme == "https" else 80)


def _configured_headers(exchange: Exchange, target: Url, config: HttpConfig) -> dict[str, str]:
    headers = {
        name: ", ".join(
            [*header.values, *map(exchange.reveal, header.secrets), *(exchange.reveal(None, f) for f in header.files)]
        )
        for name, header in config.http_headers.items()
    }
    if basic := config.basic_auth:
        username = read_file(basic.username_file) if basic.username_file else basic.username
        headers["Authorization"] = _basic(
            exchange, f"{username}:{exchange.reveal(basic.password, basic.password_file)}"
        )
    elif authorization := config.authorization:
        credentials = exchange.reveal(authorization.credentials, authorization.credentials_file)
        headers["Authorization"] = f"{authorization.type} {credentials}"
    elif token := exchange.reveal(config.bearer_token, config.bearer_token_file):
        headers["Authorization"] = f"Bearer {token}"
    elif target.auth:
        headers["Authorization"] = _basic(exchange, unquote(target.auth))
    for name, value in headers.items():
        # The error of http.client would quote the value, in a form that is not masked.
        if not (value.isascii() and value.isprintable()):
            raise DeliveryError(f"the header {name} contains a line break or is not ASCII", is_permanent=True)
    return headers


def _proxy_headers(exchange: Exchange, proxy: Url) -> dict[str, str]:
    return {"Proxy-Authorization": _basic(exchange, unquote(proxy.auth))} if proxy.auth else {}


def _basic(exchange: Exchange, credentials: str) -> str:
    username, _, password = credentials.partition(":")
    encoded = base64.b64encode(f"{username}:{password}".encode()).decode()
    exchange.conceal(encoded, password)
    return f"Basic {encoded}"
