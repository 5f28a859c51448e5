"""The rule for services that send request metrics, but no spans."""

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    AGGREGATION_TEMPORALITY_CUMULATIVE,
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    Metric,
)
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.rules import builtin_groups, request_metrics

from tests.alerting.evaluation.scenario import Scenario, at
from tests.query.service import Service, fresh_tenant
from tests.support.metrics import metrics_request
from tests.support.spans import SERVER, key_values, request, span

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

HTTP = ("http.server.request.duration", "http.response.status_code", 200, 503)


@pytest.fixture
def anyio_backend():
    return "asyncio"


class Services(Scenario):
    def send(self, service, phases, convention=HTTP, *, requests=100, is_exponential=False):
        """Store a point for each minute from -60 on. phases: the failures in each minute, by the end of the phase."""
        name, attribute, success, failure = convention
        metric, totals = Metric(name=name, unit="s"), {success: 0, failure: 0}
        data = metric.exponential_histogram if is_exponential else metric.histogram
        data.aggregation_temporality = AGGREGATION_TEMPORALITY_CUMULATIVE
        for minute in range(-60, max(phases) + 1):
            failures = phases[min(end for end in phases if end >= minute)]
            totals = {success: totals[success] + requests - failures, failure: totals[failure] + failures}
            for status, count in totals.items():
                fields = {"time_unix_nano": at(minute) * 10**6, "count": count}
                fields["attributes"] = key_values({attribute: status})
                data.data_points.append(
                    ExponentialHistogramDataPoint(zero_count=count, **fields)
                    if is_exponential
                    else HistogramDataPoint(bucket_counts=[count], **fields)
                )
        export = metrics_request({service: [metric]}, resource={"deployment.environment.name": "production"})
        self.queries.store.insert_metrics(self.queries.tenant, export.SerializeToString())

    async def watch(self, *minutes):
        """Return the services whose alerts fire. Each time has a new judge, as after a restart."""
        for minute in minutes:
            await request_metrics.RequestMetricsJudge(self.queries).update(at(minute), self.state[Alert].values())
            await self.evaluate(minute)
        return {alert.labels["service"] for alert in self.state[Alert].values() if alert.state == "firing"}


@pytest.fixture(scope="module")
def shared_store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def services(shared_store):
    services = Services(shared_store, fresh_tenant())
    services.groups = {"builtin;services-metrics": builtin_groups()["services-metrics"]}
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
        services.send(name, {0: 0, 5: 40}, convention, is_exponential=is_exponential)

    assert await services.watch(0) == set()
    assert await services.watch(2) == conventions.keys() - {"rejecting", "not-found"}
    assert {alert.labels["environment"] for alert in services.alerts("RequestMetricsFailing")} == {"production"}


async def test_only_a_clear_rise_alerts(services):
    services.send("unreliable", {0: 10, 5: 16})
    services.send("worse", {0: 10, 5: 40})
    services.send("handful", {0: 0, 5: 1}, requests=1)
    services.send("broken", {5: 100})

    assert await services.watch(5) == {"worse", "broken"}


async def test_alert_lasts_as_long_as_the_outage(services):
    services.send("recovering", {0: 8, 100: 30, 120: 8})
    services.send("vanishing", {0: 0, 100: 30})

    assert await services.watch(5) == {"recovering", "vanishing"}
    await services.watch(*range(6, 100, 4))
    assert await services.watch(*range(100, 120, 2)) == set()
    alerts = services.alerts("RequestMetricsFailing")
    assert sorted((alert.labels["service"], alert.resolution, alert.resolved_at > at(100)) for alert in alerts) == [
        ("recovering", "recovered", True),
        ("vanishing", "no data", True),
    ]


async def test_metrics_of_a_service_with_spans_are_not_read(services, tmp_path, monkeypatch):
    services.send("traced", {0: 0, 5: 100})
    export = request({"traced": [span("GET /", kind=SERVER, start=at(-30) * 10**6)]})
    Service(services.queries.store, None, tmp_path).feed([export], tenant=services.queries.tenant)
    monkeypatch.setattr(request_metrics, "_count", None)

    assert await services.watch(5) == set()
