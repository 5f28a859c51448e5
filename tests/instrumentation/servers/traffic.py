"""Start web servers, and send them requests that each have their own trace."""

import secrets
import shlex
import shutil
from collections import Counter
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path

from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, serving
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.ports import free_port

REQUIREMENTS = Path(__file__).with_name("requirements.txt")
PROGRAMS = Path(__file__).with_name("programs")
DURATION_METRIC = "http.server.request.duration"
PARENT_ID = "1234567890abcdef"


class Client:
    def __init__(self, port, sink):
        self.port, self.sink = port, sink

    def get(self, path, **headers):
        """Return the trace id, and the parts of the response that tracing must not change."""
        trace_id = secrets.token_hex(16)
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=MAX_SECONDS)) as connection:
            connection.request("GET", path, headers={"traceparent": f"00-{trace_id}-{PARENT_ID}-01", **headers})
            try:
                response = connection.getresponse()
            except ConnectionError:  # uWSGI has no error page
                return trace_id, None
            return trace_id, (response.status, response.getheader("Content-Length"), response.read())

    def spans(self, trace_id, kind=Span.SPAN_KIND_SERVER):
        return [entry for entry in self.sink.spans if entry.span.trace_id.hex() == trace_id and entry.span.kind == kind]

    def wait_for_trace(self, trace_id):
        """Return the only server span of a trace, and the names of its children from the application."""
        (server,) = eventually(lambda: self.spans(trace_id))
        assert server.span.parent_span_id.hex() == PARENT_ID
        children = [entry.span for entry in self.spans(trace_id, Span.SPAN_KIND_INTERNAL) if entry.scope == "plain"]
        return server, [child.name for child in children if child.parent_span_id == server.span.span_id]


def list_duration_points(sink):
    """Return the last exported points of the process that has served the requests."""
    for export in reversed(sink.metrics):
        scopes = [scope for resource in export.resource_metrics for scope in resource.scope_metrics]
        if metrics := [metric for scope in scopes for metric in scope.metrics if metric.name == DURATION_METRIC]:
            return [point for metric in metrics for point in metric.histogram.data_points]
    return []


def count_requests(sink):
    return sum(point.count for point in list_duration_points(sink))


def count_statuses(sink):
    """Return the numbers of requests in the metric of durations, by their status code."""
    counts = Counter()
    for point in list_duration_points(sink):
        (status,) = (pair.value.int_value for pair in point.attributes if pair.key == "http.response.status_code")
        counts[status] += point.count
    return counts


@contextmanager
def serve(programs, command, directory, *, is_traced=True, source=PROGRAMS, **variables):
    """Run a command from the directory `programs`, with a free port for `PORT`, and return its client."""
    shutil.copytree(source, directory, dirs_exist_ok=True)
    port = free_port()
    program, *arguments = shlex.split(command.replace("PORT", str(port)))
    launcher = programs / "spanhouse-run" if is_traced else "env"
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_SERVICE_NAME="shop", SPANHOUSE_OTEL_EXIT_TIMEOUT="1m", **variables)
        with serving([programs / program, *arguments], port, directory, variables, launcher) as log:
            yield Client(port, sink)
    assert "spanhouse instrumentation" not in log.read_text()
    assert "Failed to detach" not in log.read_text()
    assert "ended span" not in log.read_text()
