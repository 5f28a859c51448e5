"""The check `http`. Each request has a new connection, so that each run measures all phases."""

from __future__ import annotations

import re
from base64 import b64encode
from dataclasses import dataclass, replace
from http.client import responses
from urllib.parse import quote, unquote_to_bytes, urljoin, urlsplit

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import connect, format_endpoint, parse_endpoint
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.files import SECRET, insert_secrets
from spanhouse_agent.checks.http_response import Response

_PORTS = {"http": 80, "https": 443}
_REDIRECTS = frozenset({301, 302, 303, 307, 308})
_MAX_REDIRECTS = 10
_DEFAULT_HEADERS = {"user-agent": "spanhouse-agent", "accept": "*/*", "accept-encoding": "gzip", "connection": "close"}
# Any other header may contain a key, so it stays with the origin that it was written for.
_PUBLIC_HEADERS = frozenset({"user-agent", "accept", "accept-language", "content-type"})
_TOKEN = re.compile(r"[\w!#$%&'*+.^`|~-]+", re.ASCII)
_CONTROL_CHARACTER = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")


@dataclass(frozen=True, slots=True)
class _Request:
    """headers: those of the check, with lower-case names and with references to secrets."""

    method: str
    url: str
    headers: dict[str, str]
    body: bytes


async def check_http(attempt: Attempt) -> None:
    check = attempt.check
    headers = {name.lower(): value for name, value in check.headers.items()}
    request = _Request(check.method.upper(), check.target, _credentials(check.target) | headers, check.body.encode())
    cookies_by_origin: dict[tuple[str, str, int], dict[str, str]] = {}
    for _ in range(_MAX_REDIRECTS + 1):
        cookies = cookies_by_origin.setdefault(_origin(request.url), {})
        response, location = await _exchange(attempt, request, cookies)
        if not location:
            return _verify(attempt, response)
        cookies |= response.cookies
        request = _redirect(request, response.status, location)
    raise Failure("protocol", f"more than {_MAX_REDIRECTS} redirects")


async def _exchange(attempt: Attempt, request: _Request, cookies: dict[str, str]) -> tuple[Response, str]:
    """Return the response to a request, and the location to which it redirects."""
    scheme, host, port = _origin(request.url)
    authority = format_endpoint(host, port).removesuffix(f":{_PORTS[scheme]}")
    headers = {"host": authority} | _DEFAULT_HEADERS
    headers |= {name: insert_secrets(value).strip() for name, value in request.headers.items()}
    if cookies:
        own = [pair.strip() for pair in headers.get("cookie", "").split(";")]
        kept = [pair for pair in own if pair and pair.partition("=")[0] not in cookies]
        headers["cookie"] = "; ".join([*kept, *cookies.values()])
    if attempt.traceparent:
        headers["traceparent"] = attempt.traceparent
    message, response = _encode(request, headers), Response(request.method)
    # With a header `host`, a check can address one of several servers behind a name.
    name = parse_endpoint(headers["host"], port)[0] if scheme == "https" else ""
    async with connect(attempt, host, port, tls=scheme == "https", name=name) as connection:
        attempt.begin("processing")
        await connection.send(message)
        await response.read_headers(connection, attempt)
        attempt.status = response.status
        if attempt.check.follow_redirects and response.status in _REDIRECTS and response.headers.get("location"):
            return response, response.headers["location"]
        attempt.begin("transfer")
        await response.read_body(connection, attempt)
    return response, ""


def _encode(request: _Request, headers: dict[str, str]) -> bytes:
    if request.body or request.method in ("POST", "PUT", "PATCH"):
        headers = headers | {"content-length": str(len(request.body))}
    if not _TOKEN.fullmatch(request.method):
        raise Failure("invalid", f"{request.method!r} is not a valid method")
    url = urlsplit(request.url)
    path = (url.path or "/") + (f"?{url.query}" if url.query else "")
    lines = [f"{request.method} {quote(path, safe='%/?:@!$&()*+,;=[]' + chr(39), errors='surrogateescape')} HTTP/1.1"]
    for name, value in headers.items():
        if not _TOKEN.fullmatch(name) or _CONTROL_CHARACTER.search(value):
            raise Failure("invalid", f"the header {name!r} contains a line break or another invalid character")
        lines.append(f"{name}: {value}")
    return "\r\n".join([*lines, "", ""]).encode(errors="surrogateescape") + request.body


def _redirect(request: _Request, status: int, location: str) -> _Request:
    try:
        url = urljoin(request.url, location)
        is_same_origin = _origin(url) == _origin(request.url)
    except (ValueError, Failure):
        raise Failure("protocol", "the location of a redirect is not a valid HTTP URL") from None
    headers = {
        name: value
        for name, value in request.headers.items()
        if is_same_origin or (name in _PUBLIC_HEADERS and not SECRET.search(value))
    }
    if (status == 303 and request.method != "HEAD") or (status in (301, 302) and request.method == "POST"):
        return _Request("GET", url, {name: text for name, text in headers.items() if "content-" not in name}, b"")
    return replace(request, url=url, headers=headers)


def _verify(attempt: Attempt, response: Response) -> None:
    expect = attempt.check.expect
    if not any(low <= response.status <= high for low, high in expect.status):
        expected = ", ".join(str(low) if low == high else f"{low}-{high}" for low, high in expect.status)
        status = f"{response.status} {responses.get(response.status, '')}".strip()
        raise Failure("status", f"the status is {status}, expected {expected}")
    if expect.body and not response.contains(expect.body):
        part = "the first MiB of the body" if response.is_cut else "the body"
        raise Failure("content", f"{part} does not contain {expect.body!r}")


def _origin(url: str) -> tuple[str, str, int]:
    parts = urlsplit(url)
    if parts.scheme not in _PORTS:
        raise Failure("invalid", "the URL does not start with http:// or https://")
    return parts.scheme, *parse_endpoint(parts.netloc.rpartition("@")[2], _PORTS[parts.scheme])


def _credentials(url: str) -> dict[str, str]:
    parts = urlsplit(url)
    if parts.username is None:
        return {}
    return {
        "authorization": "Basic " + b64encode(unquote_to_bytes(f"{parts.username}:{parts.password or ''}")).decode()
    }
