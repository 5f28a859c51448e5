"""The filter on the list of errors, and the filter that leads from an error to its spans and records."""

import pytest

from tests.query.errors.test_errors import JAVA, SINCE, START, failed_span
from tests.query.errors.test_logged_errors import KEY_ERROR, STACKS, exception, groups_of
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import request, span

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def stored(service, shared_tenant):
    """Store errors of `web` that resemble each other, and stack traces of many languages in records of `job`."""
    handled = failed_span(0, "CartError", "cart 17 is empty", JAVA.format(line=3))
    handled.status.Clear()
    spans = [
        handled,
        failed_span(0, "CartError", "cart 17 is locked", JAVA.format(line=3)),
        failed_span(0, "CartError", "cart 17 is empty", KEY_ERROR),
        failed_span(0, "CartErrors", "cart 17 is empty", JAVA.format(line=3)),
        failed_span(0, "13", 'no "shelf" \\ left?', ""),
        failed_span(0, "", "without a type", ""),
        logging := span("GET /pay", start=START),
    ]
    service.feed([request({"web": spans})], tenant=shared_tenant)
    web = [
        exception("InSpan", "card 4 declined", span=logging),
        exception("Outside", "disk 2 is full"),
        exception("Unsampled", "queue 3 is full", span=span("GET /lost")),
    ]
    job = [record(STACKS[name][0], at=START) for name in ("rails", "zap", "python", "java", "node", "pino")]
    store_logs(service.store, logs_request({"web": web, "job": job}), tenant=shared_tenant)
    return shared_tenant


@pytest.mark.parametrize(
    ("q", "types"),
    [
        ('service = "web"', {"InSpan", "Outside", "Unsampled"}),
        ('"is full"', {"Outside", "Unsampled"}),
        ("declined", {"InSpan"}),
        ('operation = "GET /pay"', {"InSpan"}),
        ('service = web and not operation = "GET /pay"', {"Outside", "Unsampled"}),
        ('event."exception.type" = InSpan', {"InSpan"}),
        ("duration > 1h", set()),
    ],
)
def test_filter_selects_a_record_by_its_span_or_else_by_itself(service, stored, q, types):
    assert {group["type"] for group in groups_of(service, stored, q=q) if group["sources"] == ["logs"]} == types


def test_filter_of_an_error_finds_only_its_own_spans_and_records(service, stored):
    groups = groups_of(service, stored)
    assert len(groups) == 15
    for group in groups:
        selection = SINCE | {"q": service.get(f"/api/v1/errors/{group['id']}", SINCE, tenant=stored)["q"]}
        traces = service.get("/api/v1/traces", selection, tenant=stored)["traces"]

        assert [trace["trace_id"] for trace in traces] == (group["traces"] if group["type"] != "Unsampled" else [])
        if "logs" in group["sources"]:
            assert len(service.get("/api/v1/logs", selection, tenant=stored)["logs"]) == 1, selection
