"""A region and the top tier, as real servers."""

import time

import pytest

from tests.support.command import invoke_command, running_server
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually


@pytest.mark.slow
def test_region_reports_to_the_top_with_its_key(tmp_path):
    keys, key = tmp_path / "keys", tmp_path / "upstream.key"
    key.write_text(invoke_command("keys", "add", f"--keys-file={keys}", "eu").stdout)
    with running_server("up", tmp_path / "top", f"--keys-file={keys}", "--no-alerting") as top:
        flags = [f"--upstream={top.http_url}", f"--upstream-key-file={key}", "--upstream-link=https://eu.example"]
        with running_server("up", tmp_path / "region", *flags, "--no-alerting") as region:
            path = "/api/v1/metrics/query?metric=rollup.fleet.report&aggregation=count&from=now-1h"
            eventually(lambda: top.get(path)[0] == 200)
            assert top.get_json("/api/v1/fleet") == region.get_json("/api/v1/fleet")
            assert region.stop() == 0


@pytest.mark.slow
@pytest.mark.timeout(300)
def test_region_sends_the_chosen_periods_and_groups(tmp_path):
    query = "sum by (team) (histogram_count(last_over_time(rollup_queue_size[1h])))"
    flags = ["--upstream-metrics=queue.size", "--upstream-min-nodes=2", "--upstream-interval=2m"]
    with running_server("up", tmp_path / "top", "--no-alerting") as top:
        flags += [f"--upstream={top.http_url}", "--upstream-group-by=default,team", "--no-alerting"]
        with running_server("up", tmp_path / "region", *flags) as region:
            # The period that the region sends first ends in its first two minutes, or has just ended.
            minute = int(time.time()) // 60
            sizes = gauge("queue.size", *(number(1.0, at=(minute + n) * 60 * 10**9) for n in range(-4, 3)))
            for host, team in enumerate("aabc"):
                region.export(metrics_request({"shop": [sizes]}, resource={"host.name": f"h{host}", "team": team}))

            def count_values():
                result = top.get_json("/prometheus/api/v1/query", query=query)["data"]["result"]
                return {sample["metric"].get("team", ""): float(sample["value"][1]) for sample in result}

            # Each group has two hosts, with two points in each period.
            eventually(lambda: count_values() == {"a": 4, "": 4})
            assert region.warnings == []
