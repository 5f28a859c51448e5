import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

pytestmark = pytest.mark.slow

PROGRAM = """
from gevent import monkey
monkey.patch_all()
from urllib3.util.ssl_ import create_urllib3_context
print(type(create_urllib3_context()).__module__)
"""


def test_startup_does_not_import_modules_that_gevent_patches(tmp_path):
    # If `ssl` is imported before the patch, a TLS context of urllib3 recurses endlessly.
    program = "import sys; print({'ssl', 'http.client', 'urllib3', 'requests', 'grpc'} & sys.modules.keys())"

    assert run(["python", "-c", program], tmp_path, environment(None, OTEL_SERVICE_NAME="shop")).stdout == "set()\n"


def test_metrics_and_tls_work_after_gevent_patch(tmp_path):
    with otlp_sink() as sink:
        variables = environment(
            sink, OTEL_SERVICE_NAME="shop", OTEL_TRACES_EXPORTER="none", SPANHOUSE_OTEL_EXIT_TIMEOUT="1m"
        )
        process = run(["python", "-c", PROGRAM], tmp_path, variables)

    assert (process.stdout, process.stderr) == ("gevent.ssl\n", "")
    assert len(sink.metrics) == 1
