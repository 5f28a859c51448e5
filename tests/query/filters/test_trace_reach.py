"""Conditions on the trace of a span or record see all its spans, however far these are from the time range."""

import pytest
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

AT = NOW - 4 * HOUR_NS
RANGE = {"from": AT - MINUTE_NS, "to": AT + MINUTE_NS}
AGES = {"20 minutes": 20 * MINUTE_NS, "3 hours": 3 * HOUR_NS, "3 days": 3 * DAY_NS}
ACME = {"customer": "acme"}


@pytest.fixture(scope="module", params=["one segment", "a segment for each span"])
def get(request, service):
    return store_traces(service, is_split=request.param != "one segment")


def store_traces(service, *, is_split):
    """Store traces that have one span in the range. Another one has the customer, and has logged in the range."""
    tenant = fresh_tenant()
    roots = {name: span("root", start=AT - age, attributes=ACME) for name, age in AGES.items()}
    roots["long root"] = span("root", start=AT - 2 * HOUR_NS, duration=5 * HOUR_NS, attributes=ACME)
    roots["other"] = span("root", start=AT - HOUR_NS, attributes={"customer": "other"})
    first = span("later span", start=AT)
    spans = [*roots.values(), *(span(name, parent=root, start=AT) for name, root in roots.items())]
    spans += [first, span("mail", parent=first, start=AT + 2 * HOUR_NS, attributes=ACME)]
    spans.append(ended := span("root", start=AT - 2 * DAY_NS, attributes=ACME))
    for batch in [[item] for item in spans] if is_split else [spans]:
        service.feed([request({"web": batch})], tenant=tenant)
    records = [record(name, at=AT, span=root) for name, root in (roots | {"ended": ended, "later span": first}).items()]
    store_logs(service.store, logs_request({"web": records}), tenant=tenant)
    return lambda path, **parameters: service.get(f"/api/v1/{path}", RANGE | parameters, tenant=tenant)


def groups(answer):
    return {group["keys"][0] for group in answer["groups"]}


@pytest.mark.parametrize(("owner", "others"), [("root", []), ("trace", ["later span"])])
def test_filter_finds_the_other_span(get, owner, others):
    answer = get("analyze", q=f'{owner}.customer = "acme"', group_by="operation")

    assert groups(answer) == {*AGES, "long root", *others}


@pytest.mark.parametrize("signal", ["spans", "logs"])
def test_group_has_the_value_of_the_other_span(get, signal):
    assert groups(get("analyze", signal=signal, group_by="trace.customer")) == {"acme", "other"}


@pytest.mark.parametrize(("traces", "others"), [('root.customer = "acme"', []), ('customer = "acme"', ["later span"])])
def test_records_are_selected_by_the_spans_of_their_traces(get, traces, others):
    assert {log["body"] for log in get("logs", traces=traces)["logs"]} == {*AGES, "long root", "ended", *others}


def test_too_many_traces_are_selected_by_their_minutes(get, monkeypatch):
    monkeypatch.setattr("spanhouse_query.filters.trace_reach._MAX_TRACES", 1)

    assert groups(get("analyze", q='root.customer = "acme"', group_by="operation")) == {*AGES, "long root"}


def test_trace_has_its_root_and_size_in_conditions_and_results(get):
    traces = get("traces", q=f"trace.duration > {2 * DAY_NS}ns")["traces"]

    assert [(trace["root_operation"], trace["root_missing"], trace["spans"]) for trace in traces] == [
        ("root", False, 2)
    ]
