"""A region and the top tier, as real servers."""

import pytest

from tests.support.command import invoke_command, running_server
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
