import queue

import pytest
from spanhouse_instrumentation.sampling.strategies import Strategies, Strategy
from spanhouse_instrumentation.sampling.strategy_poller import StrategyPoller

from tests.support.command import FREE_PORTS, invoke_command, run_command, running_server

pytestmark = pytest.mark.slow

RATE_LIMIT = "default_strategy: {type: ratelimiting, param: 5}\n"


def test_sampler_follows_the_sampling_file(tmp_path, monkeypatch):
    keys_file, sampling_file = tmp_path / "keys", tmp_path / "sampling.yaml"
    key = invoke_command("keys", "add", f"--keys-file={keys_file}", "a").stdout.strip()
    sampling_file.write_text(RATE_LIMIT)
    with running_server(
        "up", tmp_path / "data", f"--sampling-file={sampling_file}", f"--keys-file={keys_file}"
    ) as server:
        assert server.get("/sampling?service=shop", "otlp_http")[0] == 401
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", f"http://{server.addresses['otlp_http']}")
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_HEADERS", f"authorization=Bearer%20{key}")
        updates = queue.Queue()
        poller = StrategyPoller("", Strategies(Strategy()), interval=0.1)
        poller.start(updates.put)
        try:
            assert updates.get() == Strategies(Strategy(max_rate=5), is_shared=True)
            sampling_file.write_text("default_strategy: {type: probabilistic, param: 0.5}\n")
            assert updates.get() == Strategies(Strategy(0.5))
        finally:
            poller.stop()


def test_invalid_file_prevents_the_start(tmp_path):
    file = tmp_path / "sampling.yaml"
    file.write_text(RATE_LIMIT.replace("5", "-5"))
    result = run_command("up", f"--data-dir={tmp_path}/data", *FREE_PORTS, f"--sampling-file={file}")
    assert (result.returncode, "Traceback" in result.stderr) == (2, False)
    assert f"sampling_file: {file}:1: default_strategy.param: " in result.stderr
