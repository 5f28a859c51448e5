"""The statements that queries need, and what they see when their series come from the cache."""

import pytest
from spanhouse_query.metrics.clickhouse.catalogue import read_catalogue
from spanhouse_query.metrics.identity.identities import INITIAL_KEYS, Identities
from spanhouse_query.store_access.reader import Reader
from spanhouse_storage.semantics.metric_units import RECORDED

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import API, at, query_instant, query_value
from tests.support.metrics import counter, gauge, number
from tests.support.past_series import move_series_to_past
from tests.support.spans import SECOND
from tests.support.statements import record_statements

pytestmark = pytest.mark.slow


def level(value, room, seconds=0):
    return gauge("level", number(value, {"room": room}, at=at(seconds)), unit="")


def test_repeated_query_needs_two_statements_while_points_arrive(service, tenant, monkeypatch):
    feed(service, tenant, {"web": [level(1, "a")]})
    assert query_value(service, tenant, 'level{job="web"}', 60) == 1
    feed(service, tenant, {"web": [level(2, "a", 30), gauge("other", number(1))]})
    statements = record_statements(service.store.queries, monkeypatch)
    # New resources are looked for again after some seconds.
    monkeypatch.setattr("spanhouse_query.metrics.clickhouse.source.read_identities", initial_identities)

    assert query_value(service, tenant, 'level{job="web"}', 60) == 2
    assert len(statements) == 2, "\n\n".join(statements)


async def initial_identities(reader, cache):
    return Identities(keys=INITIAL_KEYS)


def test_next_query_sees_new_metric_series_and_unit(service, tenant):
    query = 'sum(level{room=~"a|b"})'
    assert query_instant(service, tenant, query, 60) == []
    feed(service, tenant, {"web": [level(1, "a")]})
    assert query_value(service, tenant, query, 60) == 1
    feed(service, tenant, {"web": [level(2, "b"), level(4, "c")]})
    assert query_value(service, tenant, query, 60) == 3
    feed(service, tenant, {"web": [gauge("level", number(8, {"room": "a"}, at=at(0)), unit="{thing}")]})
    assert query_value(service, tenant, query, 60) == 11
    assert query_value(service, tenant, 'sum(level{room=~"a|c"})', 60) == 13


def test_series_is_found_once_its_resource_is_stored(service, tenant):
    feed(service, tenant, {"web": [level(1, "a")]})
    service.store.command(
        "ALTER TABLE resources DELETE WHERE tenant = {tenant:String} SETTINGS mutations_sync = 1", {"tenant": tenant}
    )
    assert query_instant(service, tenant, 'level{job="web"}', 60) == []

    feed(service, tenant, {"web": [level(1, "a")]})

    assert query_value(service, tenant, 'level{job="web"}', 60) == 1


def test_cached_series_belong_to_their_time_range(service, tenant):
    def rooms(seconds):
        parameters = {"start": at(seconds) / 1e9, "end": at(3600) / 1e9, "match[]": "level"}
        return service.get("/prometheus/api/v1/label/room/values", parameters, tenant=tenant)["data"]

    feed(service, tenant, {"web": [level(1, "old")]})
    move_series_to_past(service.store, tenant, 10)
    feed(service, tenant, {"web": [level(1, "new")]})

    assert [rooms(seconds) for seconds in (0, -86_400, 0)] == [["new"], ["new", "old"], ["new"]]


NAMES = {
    "shop_requests_total": counter("shop.total.requests", number(1, at=at(0))),
    "hits_ratio": gauge("ratio/hits", number(2, at=at(0))),
    "total": counter("total", number(3, at=at(0))),
    "_5xx_duration_seconds": gauge("5xx--duration", number(4, at=at(0)), unit="s"),
    "gr_e_bytes_per_second": gauge("..größe.", number(5, at=at(0)), unit="By/s"),
    "job:up__total:sum": gauge("job:up__total:sum", number(6, at=at(0)), unit=RECORDED),
    "to_tal_subtotal": gauge("to.tal subtotal", number(7, at=at(0)), unit=""),
}


@pytest.fixture(scope="module")
def named_tenant(service, shared_tenant):
    feed(service, shared_tenant, {"web": list(NAMES.values())})
    return shared_tenant


@pytest.mark.parametrize(("value", "name"), list(enumerate(NAMES, 1)))
def test_metric_is_found_by_both_names(service, named_tenant, value, name):
    assert query_value(service, named_tenant, name, 60) == value
    assert query_value(service, named_tenant, f'{{"{NAMES[name].name}"}}', 60) == value


def test_catalogue_of_some_names_leaves_out_other_metrics(service, named_tenant):
    reader = Reader(service.store, named_tenant, at(0))

    entries = service.client.portal.call(read_catalogue, reader, ["hits_ratio", "shop_requests_total"])

    # Nothing is left of the name `total`, so it may be the beginning of any name.
    assert [entry.prometheus for entry in entries] == ["hits_ratio", "shop_requests_total", "total"]


def test_series_that_has_ended_before_the_range_is_not_selected(service, tenant):
    feed(service, tenant, {"web": [level(1, "ended", 0), level(1, "living", 600), level(1, "living", 30)]})
    day = {"match[]": "level", "end": at(3600) / SECOND}

    def rooms(start):
        answer = service.get(f"{API}/series", {**day, "start": at(start) / SECOND}, tenant=tenant)
        return [labels["room"] for labels in answer["data"]]

    assert (rooms(0), rooms(1), rooms(600), rooms(601)) == (["ended", "living"], ["living"], ["living"], [])
