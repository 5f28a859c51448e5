"""Endpoints for everybody. Of the checks with `public: true`, they use only the name, the state and the uptime."""

import gzip
import math
import time
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

import anyio
from pydantic import Field
from spanhouse_query.interface.endpoints import Audience, Endpoint, EndpointAdapter, Parameters, Problem, not_found
from spanhouse_query.interface.tenant_data import Reader, RequestContext
from spanhouse_runtime.units import DAY_MS, unix_milliseconds
from spanhouse_storage import StoreError
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response

from spanhouse_monitors.agreement import history
from spanhouse_monitors.agreement.agreement import Agreement
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.state import CheckState
from spanhouse_monitors.status_page.rendering import DAYS, PublicCheck, render_badge, render_page

_STATES_SECONDS, _HISTORY_SECONDS = 5.0, 60.0
_HEADERS = {"Cache-Control": "no-cache", "Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'"}
_GZIP_HEADERS = {"Content-Encoding": "gzip", "Vary": "Accept-Encoding"}


class StatusParameters(Parameters):
    tenant: str = Field("", description="Tenant, as an alternative to the header.")


class BadgeParameters(StatusParameters):
    name: str = Field(description="Name of the check.")
    show: Literal["state", "uptime"] = Field("state", description="The current state, or the uptime of 30 days.")


class _LinkAdapter(EndpointAdapter):
    """Ignores unknown parameters: newsletters and social networks add them to links, and pages to defeat caches."""

    async def _parse_parameters(self, request: Request, now: int) -> Parameters:
        return self._parse_known_parameters(request, request.query_params.multi_items(), now)


class _Page(NamedTuple):
    """A rendered page, and the tenant's checks at that time."""

    checks: Mapping[str, Check]
    html: bytes
    compressed: bytes


@dataclass(slots=True)
class _Cache:
    """What was read of a tenant. states: None if the store has failed. The times are those of `time.monotonic`."""

    states: Mapping[str, CheckState] | None = None
    states_read_at: float = -math.inf
    minutes: Mapping[str, history.Values] = field(default_factory=dict)
    minutes_read_at: float = -math.inf
    starts: history.Starts = field(default_factory=dict)
    page: _Page | None = None
    lock: anyio.Lock = field(default_factory=anyio.Lock)


@dataclass(slots=True)
class StatusPage:
    """However many visitors there are, the store is read and the page is rendered once in a few seconds."""

    agreement: Agreement
    clock: Callable[[], int] = unix_milliseconds
    caches: dict[str, _Cache] = field(default_factory=dict)

    async def show_status_page(self, context: RequestContext, parameters: StatusParameters) -> Response:
        checks = self.agreement.catalogue.of(context.reader.tenant)
        if not any(check.effective.public for check in checks.values()):
            raise not_found("there is no status page, because no check has `public: true`")
        async with self._lock_fresh_cache(context.reader) as cache:
            # A check that is no longer public must disappear at once.
            if cache.page is None or cache.page.checks is not checks:
                public_checks = [check for check in checks.values() if check.effective.public]
                labels = {check.name: self._label(cache, context.reader, check) for check in public_checks}
                html, compressed = await anyio.to_thread.run_sync(_render, labels, cache.minutes, self.clock())
                cache.page = _Page(checks, html, compressed)
            page = cache.page
        headers = _HEADERS | {"Refresh": "60"}
        if context.admission and "gzip" in context.origin.headers.get("Accept-Encoding", ""):
            return HTMLResponse(page.compressed, headers=headers | _GZIP_HEADERS)
        return HTMLResponse(page.html, headers=headers)

    async def show_badge(self, context: RequestContext, parameters: BadgeParameters) -> Response:
        check = self.agreement.catalogue.of(context.reader.tenant).get(parameters.name)
        if check is None or not check.effective.public:
            raise not_found("no check of this name has `public: true`")
        async with self._lock_fresh_cache(context.reader) as cache:
            label = self._label(cache, context.reader, check)
            public_check = _describe(check.name, label, cache.minutes.get(check.name))
        badge = render_badge(public_check, shows_uptime=parameters.show == "uptime")
        return Response(badge, headers=_HEADERS, media_type="image/svg+xml")

    @asynccontextmanager
    async def _lock_fresh_cache(self, reader: Reader) -> AsyncIterator[_Cache]:
        cache = self.caches.setdefault(reader.tenant, _Cache())
        async with cache.lock:
            with anyio.CancelScope(shield=True):  # otherwise, each visitor who leaves would cause new work
                starts = history.list_starts(self.agreement.catalogue.of(reader.tenant).values())
                if starts != cache.starts:
                    cache.starts, cache.states_read_at, cache.minutes_read_at = starts, -math.inf, -math.inf
                if time.monotonic() >= cache.states_read_at + _STATES_SECONDS:
                    await self._refresh(cache, reader)
                yield cache

    def _label(self, cache: _Cache, reader: Reader, check: Check) -> str:
        if cache.states is None:  # the error of the store can name its address
            raise Problem(503, "store-unavailable", "The store is unavailable", "the status is unknown; try again")
        state = cache.states.get(check.name, CheckState("unknown", None, {}))
        is_planned = state.state == "down" and self.agreement.maintenance.is_planned(
            reader.tenant, check, state.since or 0, self.clock()
        )
        return "maintenance" if is_planned else state.state

    async def _refresh(self, cache: _Cache, reader: Reader) -> None:
        now = self.clock()
        try:
            cache.states = await self.agreement.states(reader.tenant, now)
            if time.monotonic() >= cache.minutes_read_at + _HISTORY_SECONDS:
                end = (now // DAY_MS + 1) * DAY_MS
                cache.minutes = await history.read_minutes(reader, end - DAYS * DAY_MS, end, DAY_MS, cache.starts)
                cache.minutes_read_at = time.monotonic()
        except StoreError:
            cache.states = None
        cache.states_read_at = time.monotonic()
        cache.page = None


def _describe(name: str, label: str, minutes: history.Values | None) -> PublicCheck:
    days = [None if minutes is None else history.uptime(minutes[:, day : day + 1]) for day in range(DAYS)]
    return PublicCheck(name, label, history.uptime(minutes), days)


def _render(labels: Mapping[str, str], minutes: Mapping[str, history.Values], now: int) -> tuple[bytes, bytes]:
    """Return the page, plain and compressed."""
    checks = [_describe(name, labels[name], minutes.get(name)) for name in sorted(labels, key=str.casefold)]
    html = render_page(checks, now).encode()
    return html, gzip.compress(html)


ENDPOINTS = [
    Endpoint(
        "GET /status",
        StatusPage.show_status_page,
        "Page with the state and uptime of the public checks",
        Audience.PUBLIC,
        prefix="/public",
        adapter=_LinkAdapter,
        media_types={"text/html": {"type": "string"}},
        error_statuses=(404,),
        is_query=False,
        signals=(),
    ),
    Endpoint(
        "GET /badges/{name}",
        StatusPage.show_badge,
        "Image with the state or uptime of a public check",
        Audience.PUBLIC,
        prefix="/public",
        adapter=_LinkAdapter,
        media_types={"image/svg+xml": {"type": "string"}},
        is_query=False,
        signals=(),
    ),
]
