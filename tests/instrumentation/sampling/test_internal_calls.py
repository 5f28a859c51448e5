from collections import Counter

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import SPANHOUSE_RUN, environment, run
from tests.support.children import Child
from tests.support.polling import MAX_SECONDS, eventually

QUERIES = """
import sqlalchemy
from opentelemetry import trace
engine = sqlalchemy.create_engine("sqlite:///stock.db")
with trace.get_tracer("shop").start_as_current_span("count"), engine.connect() as connection:
    for number in range(6):
        connection.execute(sqlalchemy.text("select 1")).all()
"""
TASKS = """
import sqlite3
from celery import Celery
app = Celery("letters", broker="sqla+sqlite:///broker.db", backend="db+sqlite:///results.db")

@app.task
def write(name):
    sqlite3.connect("letters.db").cursor().execute("select 1").fetchall()

if __name__ == "__main__":
    write.delay("Ada")
"""


@pytest.mark.slow
@pytest.mark.parametrize("disabled", ["none", "sqlalchemy", "sqlite3"])
def test_sqlalchemy_query_has_one_span(disabled, tmp_path):
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_PYTHON_DISABLED_INSTRUMENTATIONS=disabled, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        process = run(["python", "-c", QUERIES], tmp_path, variables)

    assert process.returncode == 0, process.stderr
    queries = [span for span in sink.spans if span.attributes.get("db.query.text") == "select ?"]
    assert len(queries) == 6
    if disabled != "sqlalchemy":
        assert Counter(span.span.kind for span in sink.spans if span.span.name != "connect")[Span.SPAN_KIND_CLIENT] == 6


@pytest.mark.slow
def test_celery_worker_has_no_spans_for_polling(tmp_path):
    (tmp_path / "letters.py").write_text(TASKS)
    with otlp_sink() as sink:
        variables = environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        command = [SPANHOUSE_RUN, "celery", "-A", "letters", "worker", "--pool", "solo", "--loglevel", "INFO"]
        log = tmp_path / "worker.log"
        with log.open("w") as output, Child(command, cwd=tmp_path, env=variables, stderr=output) as worker:
            try:
                eventually(lambda: "ready." in log.read_text())
                process = run(["python", "letters.py"], tmp_path, variables)
                assert process.returncode == 0, process.stderr
                eventually(lambda: "succeeded" in log.read_text())
            finally:
                worker.terminate()
                worker.wait(MAX_SECONDS)

    kinds = {span.span.name: Span.SpanKind.Name(span.span.kind) for span in sink.spans}
    assert sorted(kinds.values()) == ["SPAN_KIND_CLIENT", "SPAN_KIND_CONSUMER", "SPAN_KIND_PRODUCER"]
    assert len(sink.spans) == 3
    assert len({span.span.trace_id for span in sink.spans}) == 1
