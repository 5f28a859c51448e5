from contextlib import asynccontextmanager, contextmanager

import pytest
from spanhouse_server.query_activity import QueryActivityMiddleware
from starlette.responses import PlainTextResponse
from starlette.testclient import TestClient


@pytest.mark.parametrize(
    ("path", "is_query"),
    [("/api/v1/services", True), ("/", True), ("/healthz", False), ("/metrics", False), ("/api/v1/status", False)],
)
def test_queries_are_tracked_while_they_run(path, is_query):
    running = 0

    @asynccontextmanager
    async def track_query():
        nonlocal running
        running += 1
        yield
        running -= 1

    async def app(scope, receive, send):
        await PlainTextResponse(str(running))(scope, receive, send)

    client = TestClient(QueryActivityMiddleware(app, track_query))
    assert client.get(path).text == str(int(is_query))
    assert running == 0


@pytest.mark.parametrize(
    ("path", "headers", "expected_events"),
    [
        ("/api/v1/stream", {}, ["query starts", "query ends", "page opens", "response", "page closes"]),
        ("/api/v1/services", {"X-Spanhouse-Refresh": "1"}, ["response"]),
    ],
)
def test_page_that_nobody_operates_is_not_a_running_query(path, headers, expected_events):
    events = []

    @asynccontextmanager
    async def track_query():
        events.append("query starts")
        yield
        events.append("query ends")

    @contextmanager
    def track_page():
        events.append("page opens")
        yield
        events.append("page closes")

    async def app(scope, receive, send):
        events.append("response")
        await PlainTextResponse("")(scope, receive, send)

    TestClient(QueryActivityMiddleware(app, track_query, track_page)).get(path, headers=headers)
    assert events == expected_events
