"""A start whose periods of retention are not set, or are longer than those of its store."""

import time
from dataclasses import replace

import pytest
from spanhouse_server.component_config import retention
from spanhouse_server.configuration.loading import load
from spanhouse_server.stored_retention import keep_longer_periods, keep_points_without_rollup
from spanhouse_storage import METRICS, Retention, apply_retention, migrate

from tests.engines.answers import roll_up_metrics
from tests.support.command import invoke_command, running_server
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.polling import eventually
from tests.support.spans import SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

DAY = 86_400
QUIET = ("--no-alerting", "--no-self-metrics", "--no-self-tracing")
LONG = Retention(
    spans=60 * DAY,
    minutes=90 * DAY,
    hours=700 * DAY,
    important=70 * DAY,
    logs=20 * DAY,
    alerts=99 * DAY,
    audit=999 * DAY,
)


def test_old_spans_stay_and_are_found_until_a_start_sets_a_shorter_period(tmp_path):
    data, old = tmp_path / "data", span(kind=SERVER, start=time.time_ns() - 20 * DAY * SECOND)

    def search(server):
        return server.get_json("/api/v1/traces", from_="now-25d")["traces"]

    with running_server("up", data, *QUIET, "--retention-spans=30d") as server:
        server.export(request({"web": [old]}))
        eventually(lambda: search(server))
        assert server.stop() == 0
    assert invoke_command("migrate", f"--data-dir={data}").returncode == 0

    with running_server("up", data, *QUIET) as server:
        assert server.warnings == [
            "retention_spans is not set, so the store keeps its period of 30d instead of the default of 7d; set the "
            "option to change it"
        ]
        assert len(search(server)) == 1
        server.export(request({"web": [span(kind=SERVER, start=old.start_time_unix_nano)]}))
        eventually(lambda: len(search(server)) == 2)
        assert server.stop() == 0

    with running_server("up", data, *QUIET, "--retention-spans=7d") as server:
        assert (server.get_json("/api/v1/status")["store"]["spans"], server.warnings) == (0, [])


def test_raised_periods_do_not_expect_what_the_shorter_ones_have_deleted(tmp_path):
    data, old = tmp_path / "data", span(kind=SERVER, start=time.time_ns() - 20 * DAY * SECOND)
    old_range = {"from_": "now-21d", "to": "now-19d"}
    with running_server("up", data, *QUIET, "--retention-spans=30d") as server:
        server.export(request({"web": [old]}))
        eventually(lambda: server.get_json("/api/v1/traces", **old_range)["traces"])
        assert server.stop() == 0
    with running_server("up", data, *QUIET, "--retention-spans=7d", "--retention-minutes=7d") as server:
        assert server.stop() == 0

    for _ in range(2):  # the second start finds the longer periods in the tables
        with running_server("up", data, *QUIET, "--retention-spans=30d", "--retention-minutes=30d") as server:
            search = server.get_json("/api/v1/traces", **old_range)
            services = server.get_json("/api/v1/services", **old_range)
            short = server.get_json("/api/v1/services", from_="now-481h", to="now-28850m")
            assert server.stop() == 0

        assert search["traces"] == []
        assert "have expired (retention_spans)" in search["meta"]["warnings"][0]
        assert [service["requests"] for service in services["services"]] == [1]
        assert "minute" not in services["meta"]["tiers"]
        assert short["meta"]["warnings"][0].startswith("Only rollups by hour remain of this time")


def test_points_stay_until_they_are_rolled_up(empty_store, tmp_path, caplog):
    def choose():
        settings = load({"retention_points": "2d", "retention_minutes": "7d"}, environment={}).settings
        return retention(keep_points_without_rollup(empty_store, settings))

    migrate(empty_store)
    apply_retention(empty_store, Retention())
    stock = gauge("stock", number(40, at=time.time_ns() - 5 * DAY * SECOND))
    (tmp_path / "segment").write_bytes(metrics_segment([metrics_request({"web": [stock]})]))
    empty_store.insert_segment(tmp_path / "segment", "old", METRICS)

    assert (choose().points, choose().minutes) == (30 * DAY, 30 * DAY)
    assert "not rolled up yet" in caplog.text
    roll_up_metrics(empty_store)
    assert (choose().points, choose().minutes) == (2 * DAY, 7 * DAY)


def test_only_periods_that_are_not_set_follow_the_store(empty_store):
    def choose(**flags):
        return retention(keep_longer_periods(empty_store, load(flags, environment={}).settings))

    assert choose() == Retention()
    migrate(empty_store)
    assert choose() == Retention()
    apply_retention(empty_store, Retention(spans=DAY, shorter_points=DAY, days=400 * DAY))
    assert choose() == Retention()

    apply_retention(empty_store, LONG)
    assert choose() == LONG
    assert choose(retention_logs="7d") == replace(LONG, logs=7 * DAY)
    assert choose(retention_spans="45d") == replace(LONG, spans=45 * DAY)
    assert choose(retention_hours="40d") == replace(LONG, hours=LONG.minutes)
    assert choose(retention_important="10d") == replace(LONG, important=LONG.spans, keeps_pins=False)
