"""Expiry that the default retention does not have, and the transports without a body for it."""

import pytest
from spanhouse_query import QueryConfig
from spanhouse_query.compat.jaeger.messages import SERVICE, message_type
from spanhouse_runtime.units import DAY_NS, DAY_S
from spanhouse_storage import Retention

from tests.query.compat.jaeger.test_grpc import connect, timestamp
from tests.query.service import running_service
from tests.support.clock import NOW

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def service(tmp_path_factory, open_shared_store):
    settings = QueryConfig(retention=Retention(days=500 * DAY_S))
    folder = tmp_path_factory.mktemp("query")
    with open_shared_store() as store, running_service(store, folder, settings=settings) as service:
        yield service


@pytest.mark.parametrize(("days", "has_expired"), [(499, False), (501, True)])
@pytest.mark.parametrize(
    "url",
    [
        "/api/v1/services?from=START",
        "/api/v1/service-map?from=START",
        "/api/v1/metrics?from=START",
        "/api/v3/dependencies?startTime=START",
        "/prometheus/api/v1/query?query=up&time=START",
        "/prometheus/api/v1/query?query=traces_spanmetrics_calls_total&time=START",
    ],
)
def test_range_before_the_rollups_by_day_has_a_warning(service, url, days, has_expired):
    response = service.client.get(url.replace("START", str((NOW - days * DAY_NS) // 10**9)))
    assert response.status_code == 200
    assert ("have expired (retention_days)" in response.headers.get("Warning", "")) == has_expired


def test_size_limit_is_named_if_it_has_deleted_more_than_the_retention(service, monkeypatch):
    cutoff = (NOW - DAY_NS) // 10**9
    monkeypatch.setattr(service.store, "size_cutoff", cutoff)
    meta = service.get("/api/v1/traces", {"from": "now-2d"})["meta"]
    assert meta["kept_from"] == str(cutoff * 10**9)
    assert meta["warnings"][0].endswith("have expired (max_data_size).")


def test_grpc_search_has_the_warning_in_its_trailer(service):
    query = {"service_name": "web", "start_time_min": timestamp(NOW - 9 * DAY_NS), "start_time_max": timestamp(NOW)}
    message = message_type("FindTracesRequest")(query=query)

    async def read_trailer():
        async with connect(service) as channel:
            call = channel.unary_stream(f"/{SERVICE}/FindTraces")(message.SerializeToString())
            assert [part async for part in call] == []
            return await call.trailing_metadata()

    assert service.client.portal.call(read_trailer)["warning"].endswith("have expired (retention_spans).")
