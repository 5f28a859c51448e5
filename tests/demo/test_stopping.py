import os
import re
import signal
from contextlib import ExitStack

import pytest
from spanhouse_demo.topology import SERVICES

from tests.demo.calls import calls_of_the_shop
from tests.demo.otlp_sink import otlp_sink
from tests.demo.shop_process import is_alive, shop
from tests.support.polling import eventually

pytestmark = pytest.mark.slow

OPEN = "The shop is open"


def await_traffic(process, sink):
    """Wait until all services have sent spans, and return their process ids."""
    process.await_output(OPEN)
    names = {service.name for service in SERVICES}
    eventually(lambda: names == {record.service for record in sink.spans})
    services = process.services()
    assert names == set(services)
    return services


def test_ctrl_c_stops_the_shop_in_time_without_losing_spans(tmp_path, sink):
    with shop(tmp_path, sink, "--rate", "20") as process:
        services = await_traffic(process, sink)
        process.signal(signal.SIGINT)
        exit_code = process.await_exit()

        assert exit_code == 0, process.output  # 1 if a service did not stop in time
        assert not [name for name, pid in services.items() if is_alive(pid)]
        assert list(process.scratch.iterdir()) == []
        lines = [line.split() for line in process.output.splitlines()]
        for edge, count in calls_of_the_shop(sink.spans).items():
            assert [edge.client, "->", edge.server, edge.connection, str(count)] in lines, process.output


def test_hanging_service_does_not_prevent_the_stop(tmp_path, sink):
    with shop(tmp_path, sink) as process:
        services = await_traffic(process, sink)
        os.kill(services["payment"], signal.SIGSTOP)
        process.signal(signal.SIGINT)

        assert process.await_exit() == 1
        assert re.search(r"payment.* did not stop in time", process.output), process.output
        assert not [name for name, pid in services.items() if is_alive(pid)]


def test_services_end_when_the_supervisor_is_killed(tmp_path, sink):
    with shop(tmp_path, sink) as process:
        services = await_traffic(process, sink)
        process.signal(signal.SIGKILL)
        process.await_exit()

        eventually(lambda: not any(is_alive(pid) for pid in services.values()))
        assert list(process.scratch.iterdir()) == []


def test_crashed_service_ends_the_shop(tmp_path, sink):
    with shop(tmp_path, sink) as process:
        services = await_traffic(process, sink)
        os.kill(services["payment"], signal.SIGKILL)

        assert process.await_exit() == 1
        assert "payment stopped with exit code -9" in process.output
        assert not [name for name, pid in services.items() if is_alive(pid)]


def test_service_that_is_not_ready_in_time_is_reported(tmp_path, sink):
    with shop(tmp_path, sink, "--ready-timeout", "0.05") as process:
        assert process.await_exit() == 1
        assert "storefront was not ready within 0.05 s" in process.output
        assert list(process.scratch.iterdir()) == []


def test_signal_during_the_start_stops_the_shop(tmp_path, sink):
    with shop(tmp_path, sink) as process:
        process.await_output("Starting the demo shop")
        process.signal(signal.SIGTERM)

        assert process.await_exit() == 0, process.output
        assert OPEN not in process.output
        assert list(process.scratch.iterdir()) == []


def test_vanished_endpoint_is_reported_and_does_not_prevent_the_stop(tmp_path):
    with ExitStack() as endpoint:
        sink = endpoint.enter_context(otlp_sink())
        with shop(tmp_path, sink, "--rate", "15") as process:
            await_traffic(process, sink)
            endpoint.close()
            process.await_output("no OTLP endpoint answers at")
            process.signal(signal.SIGINT)

            assert process.await_exit() == 1
            assert "Error: spans were lost while the OTLP endpoints did not answer" in process.output
