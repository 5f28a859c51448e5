import pytest

from tests.support.spans import MILLISECOND, request
from tests.support.stacks import BLOCKED, RETRY, sampled_request, sampled_span

PATH = "/api/v1/select/stacks"


def test_stacks_of_matching_spans_are_added_up(service, tenant):
    latest = sampled_span(f"{RETRY} 300")
    earlier = sampled_span(f"{BLOCKED} 450\n{RETRY} 400", seconds_ago=1800)
    others = [sampled_span(f"{RETRY} 900", name="GET /"), sampled_span("")]
    service.feed([sampled_request([earlier, *others]), sampled_request([latest], version="2")], tenant=tenant)

    answer = service.get(PATH, {"service": "shop", "q": 'operation = "GET /order"'}, tenant=tenant)

    retry, blocked = answer["stacks"]
    assert (answer["spans"], answer["duration_ns"], answer["meta"]["truncated"]) == (2, 1150 * MILLISECOND, False)
    assert (retry["duration_ns"], retry["span_id"]) == (700 * MILLISECOND, latest.span_id.hex())
    assert retry["frames"][1] == {"function": "retry_payment", "file": "shop.py", "line": 46, "is_library": False}
    assert blocked["markers"] == ["event loop blocked by"]
    assert [stack["resource"]["service.version"] for stack in answer["stacks"]] == ["2", "1"]


@pytest.mark.slow
def test_only_the_latest_spans_and_longest_stacks_count(service, tenant):
    spans = [sampled_span(f"f (a.py:{age}) {age}", seconds_ago=10 + age) for age in range(1, 251)]
    service.feed([sampled_request(spans)], tenant=tenant)

    answer = service.get(PATH, tenant=tenant)

    assert (answer["spans"], answer["meta"]["truncated"]) == (200, True)
    assert [stack["frames"][0]["line"] for stack in answer["stacks"]] == list(range(200, 190, -1))


@pytest.mark.slow
def test_spans_of_a_service_without_the_sampler_are_not_read(service, tenant):
    exports = [request({"cart": [sampled_span(f"{RETRY} 1")]}), sampled_request([sampled_span(f"{RETRY} 1")])]
    service.feed(exports, tenant=tenant)

    assert service.get(PATH, {"service": "cart"}, tenant=tenant)["spans"] == 0
