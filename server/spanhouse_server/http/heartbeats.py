"""The reports of jobs to the address for OTLP over HTTP: `/heartbeat/NAME`, and `/start`, `/fail` or an exit code."""

import re
from bisect import bisect
from contextlib import suppress
from http import HTTPStatus

import anyio
from spanhouse_collector import Collector
from spanhouse_collector.errors import ERROR_STATUS, MalformedRequest, RequestError, RetryableError, RetryCause
from spanhouse_collector.transports.otlp_http import error_headers, peer_of
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.heartbeats.reports import STARTED, Report, encode_report, hash_run_id
from spanhouse_runtime.config_file import suggest
from spanhouse_runtime.units import unix_milliseconds
from starlette.requests import ClientDisconnect, Request
from starlette.responses import PlainTextResponse, Response
from starlette.types import ASGIApp, Receive, Scope, Send

PATH = "/heartbeat/"

_METHODS = ("GET", "HEAD", "POST", "PUT")
_CODES = {"": 0, "start": STARTED, "fail": 1}
_OUTPUT_BYTES = 1000
_OUTPUT_LINES = 20
_LINE_BYTES = 3000
# Colours, movements of the cursor, links, bells and backspaces.
_TERMINAL_CODE = re.compile(r"\x1b\[[0-9;:?]*+[A-Za-z]|\x1b\(B|\x1b\][^\x1b\x07\n]*+(?:\x07|\x1b\\)|[\x07\x08]")
_CONTROL_CHARACTER = re.compile(r"[\x00-\x08\x0e-\x1f]")
_BINARY_PART = re.compile(r"[\x00-\x08\x0e-\x1f\ufffd](?:.*[\x00-\x08\x0e-\x1f\ufffd])?")
_SUGGESTED_NEIGHBOURS = 8
_MAX_SUGGESTED_LENGTH = 64
_READ_SECONDS = 10
_RETRY_SECONDS = 2.0


class HeartbeatMiddleware:
    """Middleware that stores reports. Jobs authenticate like all senders, and get a response once it is on disk."""

    def __init__(self, app: ASGIApp, collector: Collector, catalogue: Catalogue) -> None:
        self._app = app
        self._collector = collector
        self._catalogue = catalogue
        self._last_time = 0

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        app = self._app
        if scope["path"].startswith(PATH):
            try:
                app = await self._respond(Request(scope, receive))
            except RequestError as error:
                app = _text(str(error), ERROR_STATUS[type(error)].http)
                app.headers.update(error_headers(error))
        await app(scope, receive, send)

    async def _respond(self, request: Request) -> Response:
        if request.method not in _METHODS:
            return _refuse_method("report with GET, HEAD, POST or PUT", *_METHODS)
        tenant = await self._collector.authenticator.admit(request.headers, peer_of(request.scope))
        name, _, event = request.scope["path"].removeprefix(PATH).partition("/")
        code = _parse_event(event.removesuffix("/"))
        if set(request.query_params) - {"rid"}:  # `?status=down` must not count as a success
            raise MalformedRequest(f"a report has no parameters but rid; for a failure, request {PATH}NAME/fail")
        run = hash_run_id(request.query_params.get("rid") or request.headers.get("x-run-id", ""))
        if problem := await self._find_problem(tenant, name):
            return _text(problem, HTTPStatus.NOT_FOUND)
        if request.method != "POST" and self._catalogue.of(tenant)[name].effective.post_only:
            return _refuse_method(f"the heartbeat {name!r} has post_only; report with POST", "POST")
        output = await _read_output(request)
        await self._collector.accept_metrics(tenant, encode_report(name, Report(self._next_time(), code, run), output))
        return _text("OK", HTTPStatus.OK)

    def _next_time(self) -> int:
        """Return the time of a report. Reports within one millisecond get different times, which keep their order."""
        now = unix_milliseconds()
        is_already_used = 0 <= self._last_time - now < 1000  # beyond that, the clock was set back
        self._last_time = self._last_time + 1 if is_already_used else now
        return self._last_time

    async def _find_problem(self, tenant: str, name: str) -> str:
        if name not in self._catalogue.of(tenant):
            await self._catalogue.refresh()  # another process may just have created it
        checks = self._catalogue.of(tenant)
        if name in checks:
            return (
                "" if checks[name].schedule else f"the check {name!r} has the type {checks[name].type}, not heartbeat"
            )
        if not self._catalogue.is_complete:
            raise RetryableError(
                "cannot read the checks: the store is unavailable", _RETRY_SECONDS, RetryCause.STARTING
            )
        hint = _suggest_neighbour(name, sorted(check.name for check in checks.values() if check.schedule))
        return f"the tenant {tenant} has no heartbeat {name!r:.210}{hint or '; create it on the page Checks'}"


def _suggest_neighbour(name: str, sorted_names: list[str]) -> str:
    """Compare a name with only a few others, because comparisons are slow and any sender can cause them."""
    if len(name) > _MAX_SUGGESTED_LENGTH:
        return ""
    index = bisect(sorted_names, name)
    return suggest(name, sorted_names[max(0, index - _SUGGESTED_NEIGHBOURS) : index + _SUGGESTED_NEIGHBOURS])


def _parse_event(event: str) -> int:
    if event in _CODES:
        return _CODES[event]
    if not re.fullmatch("[0-9]{1,3}", event) or int(event) > 255:
        raise MalformedRequest(f"after the name, expected /start, /fail or an exit code up to 255, not {event!r:.40}")
    return int(event)


async def _read_output(request: Request) -> str:
    """Return the last lines of the body. A body that is slow or incomplete does not invalidate the report."""
    tail = b""
    with anyio.move_on_after(_READ_SECONDS), suppress(ClientDisconnect):
        async for chunk in request.stream():
            tail += chunk.replace(b"\r", b"\n")
            # A line never loses its beginning, because privacy rules would not recognize the rest of a secret.
            line_start = tail.rfind(b"\n", 0, -_OUTPUT_BYTES) + 1
            first, newline, rest = tail[line_start:].partition(b"\n")
            tail = first[: _LINE_BYTES + 1] + newline + rest
    lines = [line for line in tail.splitlines() if line.strip()]
    output = b"\n".join(lines[-_OUTPUT_LINES:])
    if len(output) > _LINE_BYTES and b"\n" in output:
        output = output.partition(b"\n")[2]
    if len(output) > _LINE_BYTES:  # nor would they recognize half of an address
        word_end = max(output.rfind(b" "), output.rfind(b","))
        output = output[:word_end] + " …".encode()
    return "\n".join(map(_make_readable, output.splitlines())).strip()


def _make_readable(line: bytes) -> str:
    text = _TERMINAL_CODE.sub("", line.decode(errors="replace"))
    if _CONTROL_CHARACTER.search(text):  # invalid bytes alone may be text in another encoding
        return _BINARY_PART.sub("[binary data]", text)
    return text


def _refuse_method(text: str, *allowed: str) -> Response:
    response = _text(text, HTTPStatus.METHOD_NOT_ALLOWED)
    response.headers["Allow"] = ", ".join(allowed)
    return response


def _text(text: str, status: int) -> Response:
    return PlainTextResponse(f"{text}\n", status, {"Cache-Control": "no-store", "X-Content-Type-Options": "nosniff"})
