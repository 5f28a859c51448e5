"""Plain HTTP through a proxy, which may answer in place of the target."""

from __future__ import annotations

import re
from collections.abc import Mapping

from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.http_response import Response
from spanhouse_agent.checks.route import Proxy, describe_refusal

# With no-store, a proxy that ignores no-cache at least keeps no response of an earlier run.
_CACHE_DIRECTIVES = {"cache-control": "no-cache, no-store", "pragma": "no-cache"}
_PROXY_STATUSES = (407, 511)
# The headers with which proxies mark responses of their own.
_MARKS = {
    "proxy-status": re.compile(r";\s*error="),  # RFC 9209
    "x-squid-error": re.compile(r"."),
    "server": re.compile(r"^(squid|tinyproxy)\b", re.IGNORECASE),
}


def forwarding_headers(proxy: Proxy, headers: Mapping[str, str]) -> dict[str, str]:
    """Return the headers of a request, with those that make a proxy ask the target."""
    result = dict(headers) | _CACHE_DIRECTIVES
    for name in _CACHE_DIRECTIVES.keys() & headers.keys():
        result[name] += f", {headers[name]}"
    if proxy.authorization:
        result["proxy-authorization"] = proxy.authorization
    return result


def require_forwarded(response: Response, proxy: Proxy, endpoint: str) -> None:
    """Raise a Failure if a response comes from the proxy, and not from the target at `endpoint`."""
    is_marked = any(mark.search(response.combined_header(name) or "") for name, mark in _MARKS.items())
    if is_marked or response.status in _PROXY_STATUSES:
        raise Failure("proxy", describe_refusal(proxy, response.status, f"a response of {endpoint}"))
    if _is_cache_hit(response):
        raise Failure("unsupported", f"{proxy.label} ignores no-cache, and answers for {endpoint} from its cache")


def _is_cache_hit(response: Response) -> bool:
    """Return whether the nearest proxy reports a hit. Other caches, such as a CDN, are a part of the target."""
    via = _last_entry(response, "via").split()
    if len(via) < 2:
        return False
    proxy_name = via[1]
    cache_name, *parameters = (part.strip(' "') for part in _last_entry(response, "cache-status").split(";"))
    if cache_name == proxy_name:  # RFC 9211
        return "hit" in parameters
    return _last_entry(response, "x-cache") == f"HIT from {proxy_name}"


def _last_entry(response: Response, name: str) -> str:
    return response.headers.get(name, "").rpartition(",")[2].strip()
