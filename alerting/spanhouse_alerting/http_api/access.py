"""The one place that decides whether a request may perform an action."""

from __future__ import annotations

import base64
import ipaddress
from enum import Enum

from spanhouse_query.http_api.endpoint import get_tenant
from spanhouse_query.http_api.problems import Problem
from spanhouse_storage.tenant import TENANT_HEADER
from starlette.requests import Request

from spanhouse_alerting.service import Alerting


class Action(Enum):
    """What a request does, if its method is not GET. All actions but REPLAY write."""

    REPLAY = "replay a rule group"
    ACKNOWLEDGE = "acknowledge an alert or incident"
    CHANGE_SILENCES = "create, change or expire silences"
    CHANGE_RULES = "create, change, pause or delete rule groups"
    SEND_TEST = "send a test message"
    POST_ALERTS = "post alerts"


def authorize(alerting: Alerting, action: Action, request: Request) -> str:
    """Return the tenant for which a request performs an action. Raises Problem if it is not allowed."""
    tenant = get_tenant(request) if action is Action.REPLAY else _writing_tenant(alerting, action, request)
    # Pages of other origins can send forms and plain text. For JSON and DELETE, browsers ask the server first.
    media_type = request.headers.get("content-type", "").partition(";")[0].strip().lower()
    if media_type != "application/json" and request.method != "DELETE":
        detail = "send the body as JSON, with the header Content-Type: application/json"
        raise Problem(415, "unsupported-media-type", "Unsupported media type", detail)
    return tenant


def may_write(alerting: Alerting, request: Request) -> bool:
    """Return whether the client of a request would be allowed to write."""
    try:
        return _writing_tenant(alerting, Action.ACKNOWLEDGE, request) == get_tenant(request)
    except Problem:
        return False


def _writing_tenant(alerting: Alerting, action: Action, request: Request) -> str:
    """Return the tenant. A key selects it, because amtool and older versions of Prometheus send no tenant header."""
    tenant = get_tenant(request)
    find_tenant = alerting.find_tenant_of_key
    if find_tenant and (key := _key(request)):
        owner = find_tenant(key)
        if owner is None:
            raise _forbidden(action, "the API key is unknown or was revoked")
        if TENANT_HEADER in request.headers and owner != tenant:
            raise _forbidden(action, f"the API key does not belong to the tenant in {TENANT_HEADER}; leave it out")
        return owner
    if reason := _why_not_local(request):
        remedy = "send a key of the tenant" if find_tenant else "set the option keys_file and send a key of the tenant"
        raise _forbidden(
            action,
            f"{reason}. Send the request directly to localhost on the machine of Spanhouse, or {remedy} in the header "
            "Authorization: Bearer KEY",
        )
    return tenant


def _forbidden(action: Action, reason: str) -> Problem:
    return Problem(403, "forbidden", "Forbidden", f"not allowed to {action.value}: {reason}")


def _key(request: Request) -> str:
    """Return the bearer token of a request, or its password of basic authentication, or an empty text."""
    scheme, _, credentials = request.headers.get("authorization", "").partition(" ")
    if scheme.lower() != "basic":
        return credentials.strip() if scheme.lower() == "bearer" else ""
    try:
        return base64.b64decode(credentials).decode().partition(":")[2]
    except ValueError:
        return ""


def _why_not_local(request: Request) -> str | None:
    headers = request.headers
    if any(name in ("forwarded", "x-real-ip") or name.startswith("x-forwarded-") for name in headers):
        return "the request came through a proxy"
    if headers.get("sec-fetch-site") in ("cross-site", "same-site"):
        return "the request came from a web page of another origin"
    if request.client is None:  # a Unix socket
        return None
    if not _is_loopback(request.client.host):
        return "the request came from another machine, or from outside of the container"
    # Any other name could be that of a proxy, or of a web page that has pointed it to this machine.
    host = headers.get("host", "").lower()
    name = host[1:].partition("]")[0] if host.startswith("[") else host.partition(":")[0]
    if not (f".{name}".endswith(".localhost") or _is_loopback(name)):
        return "the request does not name this server as localhost or by a loopback address"
    return None


def _is_loopback(text: str) -> bool:
    try:
        address = ipaddress.ip_address(text)
    except ValueError:
        return False
    # Clients that connect to 0.0.0.0, which a server may print as its address, reach their own machine.
    return (getattr(address, "ipv4_mapped", None) or address).is_loopback or address.is_unspecified
