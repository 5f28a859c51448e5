import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

APPLICATIONS = {
    "flask": "import flask; application = flask.Flask('shop')",
    "django": """
import django.conf, django.core.wsgi
django.conf.settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"])
urlpatterns = []
application = django.core.wsgi.get_wsgi_application()
""",
}
REQUEST = r"""
import socket, wsgiref.simple_server
server = wsgiref.simple_server.make_server("127.0.0.1", 0, application)
with socket.create_connection(server.server_address) as connection:
    connection.sendall(b"GET /orders?page=2&token=swordfish HTTP/1.0\r\n\r\n")
    server.handle_request()
"""


@pytest.mark.slow
@pytest.mark.parametrize("framework", APPLICATIONS)
def test_span_has_path_and_query_without_secrets(framework, tmp_path):
    with otlp_sink() as sink:
        variables = environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        process = run(["python", "-c", APPLICATIONS[framework] + REQUEST], tmp_path, variables)

    assert process.returncode == 0, process.stderr
    (entry,) = sink.spans
    assert entry.attributes["url.path"] == "/orders"
    assert entry.attributes["url.query"].startswith("page=")
    assert "swordfish" not in entry.attributes["url.query"]
