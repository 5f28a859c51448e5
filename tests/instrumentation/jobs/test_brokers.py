from pathlib import Path

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.environments import create_environment
from tests.instrumentation.running import environment, run

pytestmark = [pytest.mark.slow, pytest.mark.packaging]

HERE = Path(__file__).parent
AWS = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_ACCESS_KEY_ID": "fake", "AWS_SECRET_ACCESS_KEY": "fake"}


@pytest.mark.parametrize("client", ["aio_pika", "aiokafka", "confluent_kafka", "kafka", "sqs"])
def test_client_behaves_as_without_tracing(client, tmp_path):
    bin_directory = create_environment(HERE / "requirements.txt")
    command = [bin_directory / "python", HERE / "programs/brokers.py", client]
    with otlp_sink() as sink:
        variables = environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="120s", **AWS)
        untraced = run(command, tmp_path, variables, launcher="env")
        assert untraced.returncode == 0, untraced.stderr
        traced = run(command, tmp_path, variables, launcher=bin_directory / "spanhouse-run")

    assert (traced.returncode, traced.stdout) == (0, untraced.stdout), traced.stderr
    spans = [entry for entry in sink.spans if entry.span.name.startswith("orders ")]
    assert len(spans) >= 2
    if client == "confluent_kafka":
        _, second_send, process = spans
        assert process.span.links[0].span_id == second_send.span.span_id
        assert process.attributes["server.address"] == "127.0.0.1"
