"""Rules leave a busy minute to the rollup unless it can change their result soon. Times are minutes after noon."""

import pytest
from spanhouse_detection.measure import calm_minute
from spanhouse_query.service_map import edges

from tests.alerting.evaluation.scenario import at
from tests.detection.test_excuses import System
from tests.query.service import fresh_tenant, running_service
from tests.query.service_map.test_service_map_too_busy import roll_up_until
from tests.support.spans import request

pytestmark = pytest.mark.slow


@pytest.fixture
def service(open_shared_store, tmp_path):
    with open_shared_store() as store, running_service(store, tmp_path) as service:
        yield service


@pytest.fixture
def matched(monkeypatch):
    """Record the first minute of each match outside the rollup, in unix milliseconds."""
    starts, match = [], edges.match_live_minutes

    async def record(context, matching, counts):
        starts.append(counts.minutes[0] * 1000)
        return await match(context, matching, counts)

    monkeypatch.setattr(edges, "match_live_minutes", record)
    monkeypatch.setattr(calm_minute, "_MIN_SPANS", 50)
    return starts


@pytest.fixture
def system(service, tmp_path):
    system = System(service.store, fresh_tenant(), tmp_path)
    system.use("DependencyFailing", "MessagesLate", "QueueGrowing")
    system.visit(range(-20, 0), catalog="answered")
    return system


def watch(service, system, minutes):
    """Store the spans, and evaluate the rules while the rollup lacks their newest minute."""
    exported = request({name: spans for (name, _), spans in system.spans.items()})
    service.feed([exported], tenant=system.queries.tenant)
    for minute in minutes:
        roll_up_until(service, minute - 1)
        service.client.portal.call(system.evaluate, minute)


def test_only_minutes_with_failures_are_matched_and_the_alert_is_not_later(service, system, matched, monkeypatch):
    system.visit(range(5), catalog="refused")
    watch(service, system, range(-1, 6))
    assert set(matched) == {at(minute) for minute in range(5)}

    monkeypatch.setattr(calm_minute, "_MIN_SPANS", 10**9)
    eager = System(service.store, fresh_tenant(), None)
    eager.groups, eager.spans = system.groups, system.spans
    watch(service, eager, range(-1, 6))
    assert len(system.episodes("DependencyFailing")) == 1
    assert system.episodes("DependencyFailing") == eager.episodes("DependencyFailing")


def test_few_failed_calls_are_found_in_the_rollup(service, system, matched):
    system.visit(range(8), per_minute=4, catalog="refused")
    system.visit(range(8), per_minute=60)

    watch(service, system, [7])

    assert (system.firing(), matched) == ({("DependencyFailing", "catalog")}, [])


def test_more_traffic_with_the_usual_share_of_failures_is_not_matched(service, system, matched):
    system.visit(range(-20, 0), per_minute=3, catalog="refused")
    system.visit([0], per_minute=300, catalog="answered")
    system.visit([0], per_minute=30, catalog="refused")

    watch(service, system, [1])

    assert matched == []


def test_minute_with_messages_is_matched(service, system, matched):
    system.publish([-0.5], lambda _: 100)

    watch(service, system, [0])

    assert set(matched) == {at(-1)}
