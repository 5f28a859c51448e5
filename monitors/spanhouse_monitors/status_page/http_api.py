"""Endpoints for everybody. Of the checks with `public: true`, they use only the name, the state and the uptime."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Literal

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
from spanhouse_monitors.agreement.state import CheckState
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.status_page.rendering import DAYS, PublicCheck, render_badge, render_page

_STATES_SECONDS, _HISTORY_SECONDS = 5.0, 60.0
_HEADERS = {"Cache-Control": "no-cache", "Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'"}


class StatusParameters(Parameters):
    tenant: str = Field("", description="Tenant, as an alternative to the header.")


class BadgeParameters(StatusParameters):
    name: str = Field(description="Name of the check.")
    show: Literal["state", "uptime"] = Field("state", description="The current state, or the uptime of 30 days.")


class _LinkAdapter(EndpointAdapter):
    """Ignores unknown parameters: newsletters and social networks add them to links, and pages to defeat caches."""

    async def _parse_parameters(self, request: Request, now: int) -> Parameters:
        return self._parse_known_parameters(request, request.query_params.multi_items(), now)


@dataclass(slots=True)
class _Cache:
    """What was read of a tenant. states: None if the store has failed. The times are those of `time.monotonic`."""

    states: Mapping[str, CheckState] | None = None
    states_read_at: float = -math.inf
    minutes: Mapping[str, history.Values] = field(default_factory=dict)
    minutes_read_at: float = -math.inf
    lock: anyio.Lock = field(default_factory=anyio.Lock)


@dataclass(slots=True)
class StatusPage:
    """However many visitors there are, the store is read once in a few seconds."""

    agreement: Agreement
    clock: Callable[[], int] = unix_milliseconds
    caches: dict[str, _Cache] = field(default_factory=dict)

    async def show_status_page(self, context: RequestContext, parameters: StatusParameters) -> Response:
        checks = [
            check for check in self.agreement.catalogue.of(context.reader.tenant).values() if check.effective.public
        ]
        if not checks:
            raise not_found("there is no status page, because no check has `public: true`")
        checks.sort(key=lambda check: check.name.casefold())
        page = render_page(await self._describe(context.reader, checks), self.clock())
        return HTMLResponse(page, headers=_HEADERS | {"Refresh": "60"})

    async def show_badge(self, context: RequestContext, parameters: BadgeParameters) -> Response:
        check = self.agreement.catalogue.of(context.reader.tenant).get(parameters.name)
        if check is None or not check.effective.public:
            raise not_found("no check of this name has `public: true`")
        (public_check,) = await self._describe(context.reader, [check])
        badge = render_badge(public_check, shows_uptime=parameters.show == "uptime")
        return Response(badge, headers=_HEADERS, media_type="image/svg+xml")

    async def _describe(self, reader: Reader, checks: list[Check]) -> list[PublicCheck]:
        cache, now = self.caches.setdefault(reader.tenant, _Cache()), self.clock()
        async with cache.lock:
            if time.monotonic() >= cache.states_read_at + _STATES_SECONDS:
                with anyio.CancelScope(shield=True):  # otherwise, each visitor who leaves would cause new queries
                    await self._refresh(cache, reader)
        if cache.states is None:  # the error of the store can name its address
            raise Problem(503, "store-unavailable", "The store is unavailable", "the status is unknown; try again")
        descriptions = []
        for check in checks:
            state = cache.states.get(check.name, CheckState("unknown", None, {}))
            is_planned = state.state == "down" and self.agreement.maintenance.is_planned(
                reader.tenant, check, state.since or 0, now
            )
            minutes = cache.minutes.get(check.name)
            days = [None if minutes is None else history.uptime(minutes[:, day : day + 1]) for day in range(DAYS)]
            label = "maintenance" if is_planned else state.state
            descriptions.append(PublicCheck(check.name, label, history.uptime(minutes), days))
        return descriptions

    async def _refresh(self, cache: _Cache, reader: Reader) -> None:
        now = self.clock()
        try:
            cache.states = await self.agreement.states(reader.tenant, now)
            if time.monotonic() >= cache.minutes_read_at + _HISTORY_SECONDS:
                end = (now // DAY_MS + 1) * DAY_MS
                cache.minutes = await history.read_minutes(reader, end - DAYS * DAY_MS, end, DAY_MS)
                cache.minutes_read_at = time.monotonic()
        except StoreError:
            cache.states = None
        cache.states_read_at = time.monotonic()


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
