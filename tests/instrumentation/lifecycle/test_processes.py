from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from socket import create_server

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.lifecycle.program import TIMEOUT_WITHOUT_COLLECTOR, running_program
from tests.instrumentation.lifecycle.scenarios import WITH_COLLECTOR, WITHOUT_COLLECTOR, Scenario
from tests.support.polling import MAX_SECONDS

pytestmark = pytest.mark.slow

PARALLEL_PROGRAMS = 4


@dataclass(frozen=True)
class Result:
    """ended_spans: ids of the spans that all processes of a scenario ended."""

    status: int
    ended_spans: set[str]
    output: str


@pytest.fixture(scope="module")
def sink():
    with otlp_sink() as sink:
        yield sink


@pytest.fixture(scope="module")
def results(request, sink, tmp_path_factory):
    """Run the scenarios of all selected tests in parallel, because they mostly wait. Return futures by test id."""
    with create_server(("127.0.0.1", 0)) as silent_collector, ThreadPoolExecutor(PARALLEL_PROGRAMS) as pool:
        urls = {"working": sink.http_url, "silent": f"http://127.0.0.1:{silent_collector.getsockname()[1]}"}

        def run(scenario, directory):
            environment = {"OTEL_EXPORTER_OTLP_ENDPOINT": urls[scenario.collector], **scenario.environment}
            with running_program(scenario.command, directory, environment) as program:
                scenario.stop(program)
                timeout = MAX_SECONDS if scenario.collector == "working" else TIMEOUT_WITHOUT_COLLECTOR
                return Result(program.wait(timeout), set(program.ended_spans()), program.output())

        yield {
            item.nodeid: pool.submit(run, scenario, tmp_path_factory.mktemp("run"))
            for item in request.session.items
            if isinstance(item, pytest.Function) and item.path == request.path
            if isinstance(scenario := item.callspec.params["scenario"], Scenario)
        }


@pytest.fixture
def result(request, results):
    return results[request.node.nodeid].result()


@pytest.mark.parametrize("scenario", WITH_COLLECTOR.values(), ids=WITH_COLLECTOR)
def test_every_span_arrives_once(scenario, result, sink):
    arrivals = Counter(entry.span.span_id.hex() for entry in sink.spans)
    assert {span: arrivals[span] for span in result.ended_spans} == dict.fromkeys(result.ended_spans, 1), result.output
    assert len(result.ended_spans) >= scenario.spans, result.output
    assert result.status == scenario.status, result.output


@pytest.mark.parametrize("scenario", WITHOUT_COLLECTOR.values(), ids=WITHOUT_COLLECTOR)
def test_process_exits_without_collector(scenario, result):
    assert len(result.ended_spans) >= scenario.spans, result.output
    assert result.status == scenario.status, result.output
