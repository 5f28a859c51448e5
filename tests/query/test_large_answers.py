import pytest
from spanhouse_query.traces import otlp_json

from tests.query.metrics.ingest import feed
from tests.query.service import fresh_tenant
from tests.support.clock import current_time
from tests.support.loop_work import calls_per_callback
from tests.support.metrics import gauge, number
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

ITEMS = 3000
LONG, WIDE = "1a" * 16, "2b" * 16


@pytest.fixture(scope="module")
def large(service):
    """Store a trace with many spans, one with many attributes, and a metric with many series."""
    tenant, now = fresh_tenant(), current_time()
    attributes = {f"field.{index}": index for index in range(100)}
    spans = [span("row", trace_id=bytes.fromhex(LONG), start=now + index) for index in range(ITEMS)]
    spans += [span("form", trace_id=bytes.fromhex(WIDE), start=now, attributes=attributes) for _ in range(90)]
    service.feed([request({"loader": spans})], tenant=tenant)
    feed(
        service, tenant, {"depot": [gauge("shelf_load", *(number(1, {"shelf": str(n)}, at=now) for n in range(ITEMS)))]}
    )
    return tenant


@pytest.mark.parametrize(
    ("path", "accept"),
    [
        (f"/api/v1/traces/{LONG}", "application/json"),
        (f"/api/v1/traces/{LONG}", "application/protobuf"),
        (f"/api/traces/{LONG}", "application/json"),
        (f"/api/traces/{WIDE}", "application/json"),
        (f"/tempo/api/v2/traces/{LONG}", "application/json"),
        ("/prometheus/api/v1/query?query=count(shelf_load)", "application/json"),
    ],
)
def test_event_loop_does_little_for_each_item(service, large, path, accept):
    headers = {"X-Scope-OrgID": large, "Accept": accept}
    service.client.get(path, headers=headers | {"X-Scope-OrgID": "nobody"})  # builds the models

    with calls_per_callback() as calls:
        response = service.client.get(path, headers=headers)

    assert response.status_code == 200
    assert len(response.content) > 10 * ITEMS or f'"{ITEMS}"' in response.text
    assert max(calls) < 10 * ITEMS


@pytest.mark.parametrize("path", [f"/api/v1/traces/{LONG}", f"/api/traces/{LONG}"])
def test_no_call_of_the_json_encoder_gets_many_spans(service, large, monkeypatch, path):
    sizes, dumps = [], otlp_json.orjson.dumps

    def measure(value, **options):
        sizes.append(repr(value).lower().count("'spanid'"))
        return dumps(value, **options)

    monkeypatch.setattr(otlp_json.orjson, "dumps", measure)
    service.get(path, tenant=large)

    assert sum(sizes) == ITEMS
    assert max(sizes) <= 100
