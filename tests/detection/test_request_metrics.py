"""The rule for services that send request metrics, but no spans."""

from dataclasses import replace

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    AGGREGATION_TEMPORALITY_CUMULATIVE,
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    Metric,
)
from spanhouse_alerting.evaluation.replay import replay
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.rules import builtin_groups
from spanhouse_alerting.rules.overrides import RuleOverride, apply_overrides
from spanhouse_detection.measure import request_metrics

from tests.alerting.evaluation.scenario import Scenario, at, episode
from tests.query.service import Service
from tests.support.metrics import metrics_request
from tests.support.spans import SERVER, key_values, request, span

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

GROUP = "builtin;services-metrics"
HTTP = ("http.server.request.duration", "http.response.status_code", 200, 503)


class Services(Scenario):
    def send(
        self,
        service,
        phases,
        convention=HTTP,
        *,
        requests=100,
        is_exponential=False,
        second=0,
        until=None,
        omits_zeros=False,
    ):
        """Store a point for each minute from -60 on. phases: the failures in each minute, by the end of the phase."""
        name, attribute, success, failure = convention
        metric, totals = Metric(name=name, unit="s"), {success: 0, failure: 0}
        data = metric.exponential_histogram if is_exponential else metric.histogram
        data.aggregation_temporality = AGGREGATION_TEMPORALITY_CUMULATIVE
        for minute in range(-60, (max(phases) if until is None else until) + 1):
            failures = phases[min(end for end in phases if end >= minute)]
            totals = {success: totals[success] + requests - failures, failure: totals[failure] + failures}
            for status, count in totals.items():
                if omits_zeros and not count:
                    continue
                fields = {"time_unix_nano": (at(minute) + second * 1000) * 10**6, "count": count}
                fields["start_time_unix_nano"] = at(-61) * 10**6
                fields["attributes"] = key_values({attribute: status})
                data.data_points.append(
                    ExponentialHistogramDataPoint(zero_count=count, **fields)
                    if is_exponential
                    else HistogramDataPoint(bucket_counts=[count], **fields)
                )
        export = metrics_request({service: [metric]}, resource={"deployment.environment.name": "production"})
        self.queries.store.insert_metrics(self.queries.tenant, export.SerializeToString())

    async def watch(self, *minutes):
        """Return the services whose alerts fire."""
        await self.evaluate(*minutes)
        return {alert.labels["service"] for alert in self.state[Alert].values() if alert.state == "firing"}


@pytest.fixture
def services(store, tenant):
    services = Services(store, tenant)
    services.groups = {GROUP: builtin_groups()["services-metrics"]}
    return services


@pytest.mark.parametrize("is_exponential", [False, True])
async def test_each_convention_shows_failures(services, is_exponential):
    conventions = {
        "http": HTTP,
        "old.http": ("http.server.duration", "http.status_code", 200, 500),
        "old-grpc": ("rpc.server.duration", "rpc.grpc.status_code", 0, 14),
        "grpc": ("rpc.server.call.duration", "rpc.response.status_code", "OK", "INTERNAL"),
        "exceptions": ("rpc.server.call.duration", "error.type", "", "KeyError"),
        "rejecting": (*HTTP[:3], 404),
        "not-found": ("rpc.server.duration", "rpc.grpc.status_code", 0, 5),
    }
    for name, convention in conventions.items():
        services.send(name, {0: 0, 6: 40}, convention, is_exponential=is_exponential)

    assert await services.watch(0) == set()
    assert await services.watch(5) == conventions.keys() - {"rejecting", "not-found"}
    assert {alert.labels["environment"] for alert in services.alerts("RequestMetricsFailing")} == {"production"}


async def test_only_a_clear_rise_alerts(services):
    services.send("unreliable", {0: 10, 5: 16})
    services.send("worse", {0: 10, 5: 40})
    services.send("handful", {0: 0, 5: 1}, requests=1)
    services.send("broken", {5: 100})

    assert await services.watch(5) == {"worse", "broken"}


async def test_alert_lasts_as_long_as_the_outage_across_a_restart(services):
    services.send("recovering", {0: 8, 100: 30, 120: 8})

    assert await services.watch(5) == {"recovering"}
    services.restart()
    assert await services.watch(50, 100) == {"recovering"}
    assert await services.watch(115) == set()
    (alert,) = services.alerts("RequestMetricsFailing")
    assert (alert.resolution, alert.resolved_at > at(100)) == ("recovered", True)


async def test_service_whose_metrics_vanish_has_not_recovered(services):
    services.send("vanishing", {0: 0, 10: 30})

    assert await services.watch(5, 10) == {"vanishing"}
    assert await services.watch(35) == set()
    assert [alert.resolution for alert in services.alerts("RequestMetricsFailing")] == ["no data"]


async def test_metrics_of_a_service_with_spans_are_not_read(services, tmp_path, monkeypatch):
    services.send("traced", {0: 0, 5: 100})
    export = request({"traced": [span("GET /", kind=SERVER, start=at(-30) * 10**6)]})
    Service(services.queries.store, None, tmp_path).feed([export], tenant=services.queries.tenant)
    monkeypatch.setattr(request_metrics, "_read_increases", None)

    assert await services.watch(5) == set()
    assert services.rules(GROUP)["RequestMetricsFailing"].error == ""


@pytest.mark.parametrize("second", [5, 30, 55])
async def test_outage_is_found_round_after_round_whenever_points_are_exported(services, second):
    services.options = replace(services.options, query_offset=10_000)
    fired = {}
    for minute in range(-2, 7):
        for name, failures in {"total": 100, "partial": 20}.items():
            services.send(name, {0: 0, 10: failures}, second=second, until=minute)
        await services.evaluate(minute + 1)
        fired = {alert.labels["service"]: minute + 1 for alert in services.state[Alert].values()} | fired

    assert fired == {"total": 2, "partial": 6}


async def test_service_that_has_never_failed_needs_no_series_of_failures(services):
    services.send("perfect", {0: 0, 5: 100}, omits_zeros=True)

    assert await services.watch(2) == {"perfect"}


async def test_rule_can_be_replayed(services):
    services.send("worse", {0: 1, 10: 40, 30: 1})

    result = await replay(services.queries, services.groups[GROUP], at(-10), at(30), at(30), services.options)

    assert [episode(alert) for alert in result.alerts] == [(5, 5, 16)]


async def test_higher_threshold_also_applies_if_most_requests_fail(services):
    services.send("bad", {0: 0, 10: 60})
    services.send("broken", {0: 0, 10: 100})
    override = RuleOverride(name="RequestMetricsFailing", threshold=0.8, updated_at=0)
    services.groups = apply_overrides(services.groups, [override])

    assert await services.watch(10) == {"broken"}
