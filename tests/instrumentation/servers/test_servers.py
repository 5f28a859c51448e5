import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status

from tests.instrumentation.environments import create_environment
from tests.instrumentation.servers.traffic import REQUIREMENTS, serve

pytestmark = [pytest.mark.slow, pytest.mark.packaging]

UWSGI = "pyuwsgi --die-on-term --http-socket 127.0.0.1:PORT"
GUNICORN = "gunicorn --no-control-socket -b 127.0.0.1:PORT"


def from_code(module, call):
    return f'python -c "import plain, {module} as server; server.{call}"'


COMMANDS = {
    "cheroot": from_code("cheroot.wsgi", "Server(('127.0.0.1', PORT), plain.application).start()"),
    "daphne": "daphne -p PORT plain:asgi",
    "daphne-asgi2": "daphne -p PORT plain:asgi2",
    "gevent": from_code("gevent.pywsgi", "WSGIServer(('127.0.0.1', PORT), plain.application).serve_forever()"),
    "granian-asgi": "granian --port PORT --interface asgi plain:asgi",
    "granian-wsgi": "granian --port PORT --interface wsgi plain:application",
    "gunicorn": f"{GUNICORN} --preload plain",
    "gunicorn-asgi": f"{GUNICORN} -k asgi plain:asgi",
    "gunicorn-threads": f"{GUNICORN} --threads 2 plain:create()",
    "gunicorn-uvicorn": f"{GUNICORN} -k uvicorn.workers.UvicornWorker plain:asgi",
    "hypercorn-asgi": "hypercorn -b 127.0.0.1:PORT plain:asgi",
    "hypercorn-wsgi": "hypercorn -b 127.0.0.1:PORT plain:application",
    "uvicorn-lifespan": from_code("uvicorn", "run(plain.asgi, port=PORT, lifespan='on')"),
    "uvicorn-reload": "uvicorn --port PORT --reload plain:asgi",
    "uwsgi": f"{UWSGI} -w plain",
    "uwsgi-file": f"{UWSGI} --master --processes 2 --wsgi-file plain.py",
    "uwsgi-lazy": f"{UWSGI} --master --lazy-apps --threads 2 --module plain:create()",
    "waitress": "waitress-serve --listen 127.0.0.1:PORT plain:application",
    "werkzeug": from_code("werkzeug", "run_simple('127.0.0.1', PORT, plain.application)"),
    "wsgiref": from_code("wsgiref.simple_server", "make_server('127.0.0.1', PORT, plain.application).serve_forever()"),
}
PATHS = ("/orders/7", "/stream", "/file", "/crash")


@pytest.mark.parametrize("server", COMMANDS)
def test_application_gets_server_spans_and_responds_the_same(server, tmp_path):
    programs = create_environment(REQUIREMENTS)
    with serve(programs, COMMANDS[server], tmp_path, is_traced=False) as client:
        expected_responses = tuple(client.get(path)[1] for path in PATHS)

    with serve(programs, COMMANDS[server], tmp_path) as client:
        trace_ids, responses = zip(*(client.get(path, baggage="tier=gold") for path in PATHS), strict=True)
        assert responses == expected_responses
        (order, order_children), (_, stream_children), _, (crash, _) = map(client.wait_for_trace, trace_ids)

    assert (order.span.name, order.attributes["url.path"], order_children) == ("GET", "/orders/7", ["work"])
    assert client.spans(trace_ids[0], Span.SPAN_KIND_INTERNAL)[0].attributes["tier"] == "gold"
    assert order.attributes["http.response.status_code"] == 200
    assert stream_children == ["work", "close"]
    assert (crash.span.status.code, crash.attributes["error.type"]) == (Status.STATUS_CODE_ERROR, "KeyError")
