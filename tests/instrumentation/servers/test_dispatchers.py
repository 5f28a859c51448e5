import pytest
from websockets.sync.client import connect

from tests.instrumentation.environments import create_environment
from tests.instrumentation.servers.traffic import REQUIREMENTS, count_requests, serve
from tests.support.polling import MAX_SECONDS, eventually

pytestmark = [pytest.mark.slow, pytest.mark.packaging]

COMMANDS = {
    "asgi": "uvicorn --port PORT dispatch_asgi:application",
    "wsgi": "waitress-serve --listen 127.0.0.1:PORT dispatch_wsgi:application",
}
NAMES = {
    "asgi": {
        **dict.fromkeys(["blacksheep", "falcon", "fastapi", "litestar", "starlette"], "GET /orders/{number}"),
        "datasette": "GET /{database}/{table}",
        "django": "GET orders/<number>",
        "quart": "GET /orders/<number>",
        "sanic": "GET /orders/<number:int>",
    },
    "wsgi": {
        **dict.fromkeys(["bottle", "flask"], "GET /orders/<number>"),
        "django": "GET orders/<number>",
        "falcon": "GET /orders/{number}",
        "manual": "order",
        "middleware": "GET /orders/7",
        "pyramid": "GET /orders/{number}",
    },
}


@pytest.mark.parametrize("interface", COMMANDS)
def test_request_has_one_span_with_its_route_and_is_counted_once(interface, tmp_path):
    with serve(create_environment(REQUIREMENTS), COMMANDS[interface], tmp_path) as client:
        cases = [(framework, query) for framework in NAMES[interface] for query in ("", "?early")]
        trace_ids = [client.get(f"/orders/7{query}", framework=framework)[0] for framework, query in cases]
        eventually(lambda: all(map(client.spans, trace_ids)))

    for (framework, query), trace_id in zip(cases, trace_ids, strict=True):
        server, children = client.wait_for_trace(trace_id)
        assert server.span.name == NAMES[interface][framework], framework
        if not query and framework in ("django", "fastapi", "flask", "pyramid", "starlette"):
            assert framework in server.scope  # a span that has started earlier costs more, and is sampled without route
        assert len(children) == bool(query) + (framework != "datasette"), framework
    assert count_requests(client.sink) == sum(framework != "manual" for framework, _ in cases)


def test_excluded_requests_have_no_span_and_unknown_paths_no_route(tmp_path):
    variables = {
        "OTEL_PYTHON_DISABLED_INSTRUMENTATIONS": "django,falcon",
        "OTEL_PYTHON_EXCLUDED_URLS": "orders/1",
        "OTEL_PYTHON_FLASK_EXCLUDED_URLS": "orders/2",
    }
    with serve(create_environment(REQUIREMENTS), COMMANDS["wsgi"], tmp_path, **variables) as client:
        for number, framework in enumerate(["bottle", "flask", "django", "falcon"], start=1):
            client.get(f"/orders/{number}", framework=framework)
            client.get(f"/orders/{number}?early", framework=framework)
        for framework in ("bottle", "flask", "pyramid"):
            client.wait_for_trace(client.get("/unknown/7", framework=framework)[0])

    assert [entry.span.name for entry in client.sink.spans if entry.scope != "plain"] == ["GET"] * 3
    assert count_requests(client.sink) == 3


def test_nested_instrumentations_count_a_request_once(tmp_path):
    with serve(create_environment(REQUIREMENTS), COMMANDS["wsgi"], tmp_path) as client:
        client.wait_for_trace(client.get("/orders/7", framework="nested")[0])

    assert count_requests(client.sink) == 1


def test_websocket_has_a_span(tmp_path):
    with serve(create_environment(REQUIREMENTS), COMMANDS["asgi"], tmp_path) as client:
        url = f"ws://127.0.0.1:{client.port}/echo/7"
        with connect(url, additional_headers={"framework": "quart"}, open_timeout=MAX_SECONDS, proxy=None) as websocket:
            websocket.send("tea")
            assert websocket.recv() == "tea"
        eventually(lambda: any(entry.span.name == "GET /echo/<room>" for entry in client.sink.spans))
