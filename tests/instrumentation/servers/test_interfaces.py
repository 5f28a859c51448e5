import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

PROGRAM = """
import asyncio
from werkzeug.middleware.proxy_fix import ProxyFix
from spanhouse_instrumentation.servers.interfaces import trace_asgi, trace_wsgi

async def count_headers(*, scope, receive, send):
    print(len(list(scope.get("headers", ()))))

for scope in [{}, {"type": "http"}, {"type": "http", "path": "/", "headers": iter([(b"host", b"shop")])}]:
    asyncio.run(trace_asgi(count_headers)(send=None, scope=scope, receive=None))
print(trace_wsgi(lambda env, respond: [env])(env=2, respond=None))
print(trace_wsgi(lambda: 3)())
trace_wsgi(ProxyFix.__new__(ProxyFix))
"""


@pytest.mark.slow
def test_application_gets_unusual_arguments_unchanged(tmp_path):
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_SERVICE_NAME="shop", SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        process = run(["python", "-c", PROGRAM], tmp_path, variables)

    assert (process.stdout.split(), process.stderr) == (["0", "0", "1", "[2]", "3"], "")
