from contextlib import ExitStack, closing
from socket import create_server

import pytest

from tests.clickhouse_front.process import running_front
from tests.support.command import run_command, running_command
from tests.support.polling import eventually
from tests.support.ports import free_port, free_ports
from tests.support.schema import copy_schema

pytestmark = pytest.mark.slow


@pytest.fixture
def ports():
    return free_ports(3)


def address_flags(otlp_grpc, otlp_http, http):
    return [f"--otlp-grpc=127.0.0.1:{otlp_grpc}", f"--otlp-http=127.0.0.1:{otlp_http}", f"--http=127.0.0.1:{http}"]


@pytest.mark.parametrize(("first", "second"), [(0, 1), (1, 2), (0, 2)])
def test_same_port_for_two_options_is_rejected(tmp_path, ports, first, second):
    ports[second] = ports[first]
    result = run_command("up", f"--data-dir={tmp_path}/data", *address_flags(*ports))
    assert (result.returncode, "Traceback" in result.stderr) == (1, False)
    assert f"cannot listen on 127.0.0.1:{ports[first]}" in result.stderr
    assert "Address already in use" in result.stderr


def test_only_one_of_two_servers_starts_on_the_same_addresses(tmp_path, ports):
    logs = [tmp_path / "first.log", tmp_path / "second.log"]
    with ExitStack() as stack:
        processes = [
            stack.enter_context(running_command(log, "up", f"--data-dir={log.with_suffix('')}", *address_flags(*ports)))
            for log in logs
        ]

        def exit_codes():
            codes = [process.poll() for process in processes]
            return None if codes == [None, None] else codes

        codes = eventually(exit_codes)
        assert sorted(codes, key=str) == [1, None]
        assert "Error: cannot listen on" in logs[codes.index(1)].read_text()
        eventually(lambda: " ready" in logs[codes.index(None)].read_text())


def test_port_taken_during_the_start_ends_the_server(tmp_path, ports):
    copy_schema(tmp_path / "clickhouse/engine", retention=True)
    clickhouse_port = free_port()
    log = tmp_path / "log"
    arguments = [f"--data-dir={tmp_path}/data", f"--store=http://127.0.0.1:{clickhouse_port}", *address_flags(*ports)]
    with running_command(log, "collector", *arguments) as process:
        eventually(lambda: "waiting for the store" in log.read_text())
        with (
            closing(create_server(("127.0.0.1", ports[0]))),
            running_front(tmp_path / "clickhouse", port=clickhouse_port),
        ):
            assert process.wait() == 1  # although the log and its thread have started
    assert f"cannot listen on 127.0.0.1:{ports[0]} for OTLP/gRPC" in log.read_text()
    assert "Traceback" not in log.read_text()
