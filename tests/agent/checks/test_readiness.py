import asyncio
import json
import socket

import pytest
from spanhouse_agent.checks import readiness as module
from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.readiness import Readiness


async def wait_for_dry_run(readiness, name):
    async with asyncio.timeout(30):
        while name not in readiness.checks:
            await asyncio.sleep(0.001)


def dry_run(document):
    async def main():
        readiness = Readiness([])
        readiness.update([document | {"name": "a", "digest": 1}])
        task = asyncio.create_task(readiness.run())
        await wait_for_dry_run(readiness, "a")
        task.cancel()
        return readiness.checks["a"].problem

    return asyncio.run(main())


@pytest.mark.parametrize(
    "document",
    [
        {"type": "tcp", "target": "ADDRESS"},
        {"type": "tls", "target": "ADDRESS"},
        {"type": "http", "target": "http://ADDRESS"},
        {"type": "http", "target": "http://ADDRESS", "proxy": "http://ADDRESS"},
        {"type": "http", "target": "http://ADDRESS", "steps": [{"name": "first", "target": "/"}]},
        {"type": "grpc", "target": "ADDRESS"},
        pytest.param({"type": "kafka_producer", "target": "ADDRESS/topic"}, marks=pytest.mark.slow),
        pytest.param({"type": "kafka_consumer", "target": "ADDRESS/topic", "group": "group"}, marks=pytest.mark.slow),
        {"type": "dns", "target": "shop.example", "name_server": "ADDRESS"},
        {"type": "ping", "target": "127.0.0.1"},
    ],
)
def test_dry_run_does_not_connect(document, monkeypatch):
    addresses = []

    def refuse(_, address):
        addresses.append(address)
        raise ConnectionRefusedError

    for method in ("connect", "connect_ex"):
        monkeypatch.setattr(socket.socket, method, refuse)

    assert dry_run(json.loads(json.dumps(document).replace("ADDRESS", "127.0.0.1:1"))) == ""
    assert addresses == []


@pytest.mark.parametrize(
    ("document", "problem"), [({"type": "newer"}, "no checks of the type"), ({"interval_ms": 0}, "cannot schedule")]
)
def test_dry_run_finds_checks_that_the_agent_does_not_understand(document, problem):
    assert problem in dry_run(document)


def test_problem_of_a_real_run_outlasts_dry_runs_but_not_an_edit(monkeypatch):
    monkeypatch.setattr(module, "_RETRY_SECONDS", 0.001)
    document = {"name": "a", "type": "tcp", "target": "127.0.0.1:1", "digest": 1}
    check, failure = Check.parse(document), Failure("file", "step 2 has no secret")

    async def main():
        readiness = Readiness([])
        readiness.update([document, {"name": "peer", "type": "ping"}])
        task = asyncio.create_task(readiness.run())
        await wait_for_dry_run(readiness, "a")
        readiness.record(check, Failure("refused", "the target is down"))
        assert readiness.checks == {"a": (1, "")}
        readiness.record(check, failure)
        readiness.record(check, Failure("late", "the agent was paused"))
        await asyncio.sleep(0.01)
        assert readiness.checks == {"a": (1, failure.message)}
        readiness.update([document | {"digest": 2}])
        await wait_for_dry_run(readiness, "a")
        readiness.record(check, failure)
        assert readiness.checks == {"a": (2, "")}
        task.cancel()

    asyncio.run(main())


def test_problem_of_a_real_run_outlasts_a_dry_run_that_had_failed(monkeypatch, tmp_path):
    monkeypatch.setattr(module, "_RETRY_SECONDS", 0.001)
    headers = {"key": f"${{file:{tmp_path}/secret}}"}
    document = {"name": "a", "type": "http", "target": "http://127.0.0.1:1", "headers": headers, "digest": 1}

    async def main():
        readiness = Readiness([])
        readiness.update([document])
        task = asyncio.create_task(readiness.run())
        await wait_for_dry_run(readiness, "a")
        (tmp_path / "secret").write_text("s3cret")
        readiness.record(Check.parse(document), Failure("file", "step 2 has no secret"))
        await asyncio.sleep(0.02)
        assert readiness.checks == {"a": (1, "step 2 has no secret")}
        task.cancel()

    asyncio.run(main())
