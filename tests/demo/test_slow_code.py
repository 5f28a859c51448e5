"""From the sampler in the shop's checkout to the sentence of Explain."""

import linecache
import signal
import time
from importlib.util import find_spec

import pytest
from spanhouse_demo.fault import SLOW_CODE
from spanhouse_demo.rundir import RunDirectory

from tests.demo.shop_process import shop
from tests.support.command import running_server
from tests.support.polling import eventually
from tests.system.api import is_log_empty

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


def wait_for_orders(server, count=30):
    """Return a time range, beginning now, in which the shop has taken this many orders."""
    start = time.time_ns()
    search = {"from": start, "service": "checkout", "operation": "POST /orders", "total": "exact"}
    eventually(lambda: server.get_json("/api/v1/traces", **search, to=time.time_ns())["total"] >= count)
    return start, time.time_ns()


def test_explain_names_the_function_and_its_line(tmp_path):
    with running_server("up", tmp_path / "data", "--no-local-agent") as server:
        # The test begins the fault itself, so that the size of the baseline does not depend on the machine's speed.
        with shop(tmp_path, server, "--fault", SLOW_CODE.name, "--fault-after", "9999") as process:
            process.await_output("The shop is open")
            wait_for_orders(server, 5)  # the first ones load code and open connections
            baseline_start, baseline_end = wait_for_orders(server)
            (faults,) = process.scratch.glob("*/faults")
            RunDirectory(faults.parent).set_faults([SLOW_CODE.name])
            start, end = wait_for_orders(server)
            process.signal(signal.SIGTERM)
            process.await_exit()
        eventually(lambda: is_log_empty(server))
        window = {"from": start, "to": end}
        stacks = server.get_json("/api/v1/select/stacks", **window, service="checkout")["stacks"]
        answer = server.get_json("/api/v1/explain", **window, baseline_from=baseline_start, baseline_to=baseline_end)

    frame = stacks[0]["frames"][-1]
    assert (frame["function"], frame["is_library"]) == ("reserve_stock", False)
    assert "time.sleep" in linecache.getline(find_spec("spanhouse_demo.services.checkout").origin, frame["line"])
    assert f"mostly in reserve_stock (spanhouse_demo/services/checkout.py:{frame['line']})" in answer["summary"]
