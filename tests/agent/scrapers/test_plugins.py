import subprocess
import sys

import pytest
from opentelemetry.metrics import Observation
from spanhouse_agent.scrapers.host import MAX_POINTS, MAX_SERIES, HostScrapers

from tests.agent.scrapers.simulated_host import values
from tests.support.polling import MAX_SECONDS


def queue(meter):
    totals = iter([10**9, 10**9 + 5, 2, 9])
    meter.create_observable_counter("queue.taken", [lambda _: [Observation(next(totals))]])
    meter.create_observable_gauge("queue.length", [lambda _: [Observation(3, {"host": "db", "is_open": True})]])
    meter.create_counter("queue.starts").add(1)
    histogram = meter.create_histogram("queue.wait", "s")
    histogram.record(2)
    histogram.record(3)


def wide(meter):
    for number in range(12):
        meter.create_observable_gauge(f"wide{number}", [lambda _: [Observation(1, {"n": n}) for n in range(12)]])


def broken(meter):
    sys.exit("no licence")


@pytest.fixture(autouse=True)
def installed_plugins(tmp_path, monkeypatch):
    package = tmp_path / "example-1.0.dist-info"
    package.mkdir()
    (package / "METADATA").write_text("Name: example\nVersion: 1.0\n")
    entries = "".join(f"{name} = {__name__}:{name}\n" for name in ("queue", "wide", "broken"))
    (package / "entry_points.txt").write_text(f"[spanhouse_agent_scrapers]\n{entries}containers = {__name__}:queue\n")
    monkeypatch.syspath_prepend(tmp_path)


def test_instruments_become_points_although_another_plugin_fails(caplog):
    scrapers = HostScrapers(["broken", "queue"], timeout=MAX_SECONDS)

    reports = [scrapers.scrape(now) for now in (1, 2, 3, 4)]

    assert [values(report, "queue.taken") for report in reports] == [{}, {"": 5}, {}, {"": 7}]
    assert [values(report, "queue.starts") for report in reports[:2]] == [{"": 1}, {}]
    assert values(reports[0], "queue.length", "exported_host", "is_open") == {"db True": 3}
    assert (values(reports[0], "queue.wait.count"), values(reports[0], "queue.wait.sum")) == ({"": 2}, {"": 5})
    assert "cannot read the scraper broken: SystemExit: no licence" in caplog.text


def test_plugin_gets_what_the_built_in_scrapers_leave(caplog):
    scrapers = HostScrapers(["wide", "load"], timeout=MAX_SECONDS)
    scrapers.scrape(1)

    points = scrapers.scrape(2)

    assert len(points) == MAX_POINTS
    assert len(values(points, "wide0", "n")) == MAX_SERIES
    assert values(points, "system.cpu.load_average.1m")
    assert caplog.text.count("leaving out points of wide0:") == 1


def test_sdk_is_not_imported_without_a_plugin():
    program = (
        "import sys; from spanhouse_agent.scrapers.host import *; HostScrapers(SCRAPERS).scrape(1);"
        "sys.exit('opentelemetry.sdk.metrics' in sys.modules)"
    )

    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0


def test_plugin_keeps_the_name_of_a_newer_built_in_scraper():
    points = HostScrapers(["containers"], timeout=MAX_SECONDS).scrape(1)

    assert values(points, "queue.length") == {"": 3}


def test_groups_with_different_intervals_share_the_limits(caplog):
    scrapers = HostScrapers(["wide", "broken", "load"], timeout=MAX_SECONDS)
    scrapers.scrape(1)
    scrapers.scrape(2, ["system"])

    points = scrapers.scrape(3, ["applications"])

    assert len(points) == MAX_POINTS
    assert {point.at for point in points if point.metric.name.startswith("system.")} == {2}
    assert caplog.text.count("cannot read the scraper broken") == 1
