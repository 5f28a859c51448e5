"""The check `http`. Each request has a new connection, so that each run measures all phases.

A redirect or an extracted URL with the name in the header `Host` goes to the same server as the check, unless it
changes the scheme or the port. Like a browser, the check ignores malformed headers, but not different values of
`Content-Length`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from http.client import responses
from urllib.parse import quote, urljoin, urlsplit

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.connection import format_endpoint, parse_endpoint
from spanhouse_agent.checks.cookies import CookieJar
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.files import REFERENCE, insert_secrets
from spanhouse_agent.checks.forwarding import forwarding_headers, require_forwarded
from spanhouse_agent.checks.http_body import verify_body
from spanhouse_agent.checks.http_headers import verify_headers
from spanhouse_agent.checks.http_response import Response
from spanhouse_agent.checks.route import basic_authorization, connect, parse_proxy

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
    """One HTTP request of a check. Each redirect creates another.

    headers: those of the check, with lower-case names and with references to secrets and `values`.
    """

    method: str
    url: str
    headers: dict[str, str]
    body: bytes
    values: Mapping[str, str]


async def check_http(attempt: Attempt) -> None:
    await fetch(attempt, CookieJar(), {})


async def fetch(attempt: Attempt, cookies: CookieJar, values: Mapping[str, str]) -> Response:
    """Send the request of a check, follow redirects, and return the response if it meets the expectations."""
    check = attempt.check
    headers = _credentials(check.target) | {name.lower(): value for name, value in check.headers.items()}
    request = _Request(check.method.upper(), check.target, headers, check.body.encode(errors="surrogateescape"), values)
    for _ in range(_MAX_REDIRECTS + 1):
        allowed = request.headers if is_same_origin(request.url, check.target) else foreign_headers(request.headers)
        response, location = await _exchange(attempt, replace(request, headers=allowed), cookies)
        if not location:
            await _verify(attempt, response, withheld=request.headers.keys() - allowed.keys())
            return response
        request = _redirect(request, response.status, location)
        request = replace(request, url=pin_virtual_host(request.url, check))
    raise Failure("protocol", f"more than {_MAX_REDIRECTS} redirects")


def is_same_origin(url: str, target: str) -> bool:
    """Return whether a URL has the origin of the target, or is its upgrade to HTTPS."""
    first, current = _origin(target), _origin(url)
    return current == first or (first[0] == "http" and current[:2] == ("https", first[1]))


def pin_virtual_host(url: str, check: Check) -> str:
    """Return a URL from a response with the check's server in place of the name in its header Host.

    A server refers to itself by that name, but DNS may lead to another one, whose answer would hide a failure.
    """
    host_header = next((text for name, text in check.headers.items() if name.lower() == "host"), "")
    scheme, _, server_port = _origin(check.target)
    try:
        name, port = parse_endpoint(insert_secrets(host_header, {}).strip(), _PORTS[scheme])
    except Failure:  # No URL can refer to a missing or invalid name.
        return url
    # Some servers, such as nginx, write the port on which they listen.
    if _origin(url) not in ((scheme, name, port), (scheme, name, server_port)):
        return url
    return urlsplit(url)._replace(netloc=urlsplit(check.target).netloc).geturl()


def foreign_headers(headers: Mapping[str, str]) -> dict[str, str]:
    """Return the headers that other origins may get."""
    return {
        name: text for name, text in headers.items() if name.lower() in _PUBLIC_HEADERS and not REFERENCE.search(text)
    }


def require_valid_header(name: str, value: str) -> None:
    if not _TOKEN.fullmatch(name) or _CONTROL_CHARACTER.search(value):
        raise Failure("invalid", f"the header {name!r} contains a line break or another invalid character")


async def _exchange(attempt: Attempt, request: _Request, cookies: CookieJar) -> tuple[Response, str]:
    """Return the response to a request, and the location to which it redirects."""
    scheme, host, port = _origin(request.url)
    authority = format_endpoint(host, port).removesuffix(f":{_PORTS[scheme]}")
    headers = {"host": authority} | _DEFAULT_HEADERS | _credentials(request.url)
    headers |= {name: insert_secrets(value, request.values).strip() for name, value in request.headers.items()}
    # With a header `host`, a check can address one of several servers behind a name.
    name, path = _server_name(headers["host"], scheme), urlsplit(request.url).path
    if cookie := cookies.header(scheme, name, path, headers.get("cookie", "")):
        headers["cookie"] = cookie
    if attempt.traceparent:
        headers["traceparent"] = attempt.traceparent
    # Most proxies refuse tunnels to port 80, and forward plain requests instead. But they then replace the header
    # Host with the host of the URL (RFC 9112, 3.2.2), so only a tunnel reaches another virtual host.
    can_forward = scheme == "http" and headers["host"].lower().removesuffix(":80") == authority
    proxy = parse_proxy(attempt.check.proxy) if can_forward else None
    if proxy:
        headers = forwarding_headers(proxy, headers)
    message = _encode(request, headers, attempt.check.headers, prefix=f"http://{authority}" if proxy else "")
    response = Response(request.method, request.url, attempt.max_bytes)
    is_foreign = not is_same_origin(request.url, attempt.check.target)
    route = connect(attempt, host, port, tls=scheme == "https", name=name, is_foreign=is_foreign, tunnel=not proxy)
    async with route as connection:
        attempt.begin("processing")
        await connection.send(message)
        await response.read_headers(connection, attempt)
        attempt.status = response.status
        if proxy:
            require_forwarded(response, proxy, format_endpoint(host, port))
        for cookie in response.cookies:
            cookies.store(cookie, name, path)
        if attempt.check.follow_redirects and response.status in _REDIRECTS and response.headers.get("location"):
            return response, response.headers["location"]
        attempt.begin("transfer")
        await response.read_body(connection, attempt)
    return response, ""


def _server_name(host_header: str, scheme: str) -> str:
    try:
        return parse_endpoint(host_header, _PORTS[scheme])[0]
    except Failure:
        if scheme == "https":  # Only TLS needs a valid name.
            raise
        return host_header


def _encode(request: _Request, headers: dict[str, str], written_names: Iterable[str], prefix: str) -> bytes:
    """Return the bytes of a request. prefix: of its path, which tells a proxy where to forward it."""
    # Some devices compare the names of headers by case.
    spellings = {name.lower(): name for name in ("traceparent", *written_names, "Host")}
    if request.body or request.method in ("POST", "PUT", "PATCH"):
        headers = headers | {"content-length": str(len(request.body))}
    if not _TOKEN.fullmatch(request.method):
        raise Failure("invalid", f"{request.method!r} is not a valid method")
    url = urlsplit(request.url)
    path = (url.path or "/") + (f"?{url.query}" if url.query else "")
    path = quote(path, safe="%/?:@!$&()*+,;=[]'", errors="surrogateescape")
    lines = [f"{request.method} {prefix}{path} HTTP/1.1"]
    for name, value in headers.items():
        require_valid_header(name, value)
        lines.append(f"{spellings.get(name, name.title())}: {value}")
    return "\r\n".join([*lines, "", ""]).encode(errors="surrogateescape") + request.body


def _redirect(request: _Request, status: int, location: str) -> _Request:
    try:
        url = urljoin(request.url, location)
        _origin(url)
    except (ValueError, Failure):
        raise Failure("protocol", "the location of a redirect is not a valid HTTP URL") from None
    if (status == 303 and request.method != "HEAD") or (status in (301, 302) and request.method == "POST"):
        headers = {name: text for name, text in request.headers.items() if not name.startswith("content-")}
        return _Request("GET", url, headers, b"", request.values)
    return replace(request, url=url)


async def _verify(attempt: Attempt, response: Response, withheld: set[str]) -> None:
    expect = attempt.check.expect
    if not any(low <= response.status <= high for low, high in expect.status):
        expected = ", ".join(str(low) if low == high else f"{low}-{high}" for low, high in expect.status)
        status = f"{response.status} {responses.get(response.status, '')}".strip()
        message = f"the status is {status}, expected {expected}"
        if withheld and 400 <= response.status < 500:
            names = ", ".join(sorted(withheld))
            message += f"; credentials and other headers ({names}) were dropped at the redirect to {attempt.peer}"
        raise Failure("status", message)
    await verify_headers(attempt, response)
    if expect.needs_body:
        texts = response.decode_body()
        await verify_body(attempt, texts, response.is_cut)


def _origin(url: str) -> tuple[str, str, int]:
    parts = urlsplit(url)
    if parts.scheme not in _PORTS:
        raise Failure("invalid", "the URL does not start with http:// or https://")
    return parts.scheme, *parse_endpoint(parts.netloc.rpartition("@")[2], _PORTS[parts.scheme])


def _credentials(url: str) -> dict[str, str]:
    authorization = basic_authorization(url)
    return {"authorization": authorization} if authorization else {}
