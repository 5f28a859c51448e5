"""A trace of two services for the tests of other tools' APIs."""

from __future__ import annotations

from tests.support import clock
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, span

NOW = clock.NOW // SECOND * SECOND
START = NOW - 600 * SECOND
TRACE_ID = bytes.fromhex("000102030405060708090a0b0c0d0e0f")


def shop_trace(trace_id=TRACE_ID, *, start=START, duration=90 * MILLISECOND):
    """Return the spans of each service: web handles a request and calls cart, which fails."""
    root = span("GET /", trace_id=trace_id, kind=SERVER, start=start, duration=duration)
    call = span("GET", parent=root, kind=CLIENT, start=start, duration=50 * MILLISECOND)
    callee = span(
        "GET /cart",
        parent=call,
        kind=SERVER,
        start=start,
        duration=40 * MILLISECOND,
        error=True,
        attributes={"http.response.status_code": 500, "http.route": "/cart"},
    )
    return {"web": [root, call], "cart": [callee]}
