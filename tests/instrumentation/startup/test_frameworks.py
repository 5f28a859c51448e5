import shutil
from pathlib import Path
from urllib.request import urlopen

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, serving
from tests.support.polling import eventually
from tests.support.ports import free_port

PROJECT = Path(__file__).parent / "programs" / "bazaar"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "service", "name"),
    [
        (["uvicorn", "--port", "{port}", "bazaar.api:app"], "bazaar.api", "GET /page"),
        (["gunicorn", "--bind", "127.0.0.1:{port}", "bazaar.wsgi"], "bazaar", "GET page"),
    ],
    ids=["FastAPI", "Django"],
)
def test_request_has_one_span_of_service_named_after_application(command, service, name, tmp_path):
    shutil.copytree(PROJECT, tmp_path / "bazaar")
    port = free_port()
    with otlp_sink() as sink:
        with serving([part.format(port=port) for part in command], port, tmp_path, environment(sink)) as log:
            urlopen(f"http://127.0.0.1:{port}/page").close()
            urlopen(f"http://127.0.0.1:{port}/page").close()
            eventually(lambda: len(sink.spans) >= 2)

        assert [(service, name, Span.SPAN_KIND_SERVER)] * 2 == [
            (span.service, span.span.name, span.span.kind) for span in sink.spans
        ]
        assert log.read_text("utf-8").count(f"using the service name {service} ") == 1
