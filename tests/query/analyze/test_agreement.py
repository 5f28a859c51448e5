"""An analysis agrees with the other endpoints and with filters, or says that it is an estimate."""

import pytest

from tests.query.analyze.test_analyze import MINUTE, RANGE, START, analyze, needs_too_much_memory, values_by_key
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import MILLISECOND, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow


def gauge(service, tenant, matchers):
    parameters = {"query": f"spanhouse_analyze{{{matchers}}}", "time": (START + MINUTE) // SECOND}
    return service.get("/prometheus/api/v1/query", parameters, tenant=tenant)["data"]["result"]


def keys_with_filter(service, tenant, group_by, **parameters):
    """Return the keys of the rows that have a filter, after checking that it selects the row."""
    rows = [row for row in analyze(service, tenant, group_by=group_by, **parameters)["groups"] if row["q"]]
    for row in rows:
        assert analyze(service, tenant, q=row["q"], **parameters)["total"]["n"] == row["n"], row["q"]
    return {row["keys"][0] for row in rows}


@pytest.mark.parametrize("is_frugal", [False, True])
def test_percentiles_respect_fractional_weights(service, tenant, monkeypatch, is_frugal):
    fast = [span(start=START, duration=10 * MILLISECOND) for _ in range(980)]
    for item in fast:
        item.trace_state = "ot=th:4cccccccccccd"  # 70 %
    slow = [span(start=START, duration=5 * SECOND) for _ in range(12)]
    service.feed([request({"web": fast + slow})], tenant=tenant)
    if is_frugal:
        needs_too_much_memory(monkeypatch)

    answer = analyze(service, tenant, group_by="service", step="1m", measure=["p99", "p99.3", "p100", "p50(size)"])

    *percentiles, missing = values_by_key(answer)["web"]
    assert percentiles == pytest.approx([10 * MILLISECOND, 5 * SECOND, 5 * SECOND], rel=0.01)
    assert missing is None


def test_long_span_has_its_children_from_before_and_after_the_range(service, tenant):
    end = START - 180 * MINUTE
    job = span("job", start=end - 30 * MINUTE, duration=30 * MINUTE)
    early = span(parent=job, start=end - 30 * MINUTE, duration=10 * MINUTE, attributes={"user": "ann"})
    late = span(parent=job, start=end - 19 * MINUTE, duration=150 * MINUTE)
    service.feed([request({"batch": [job, early, late]})], tenant=tenant)
    around_end = {"from": end - SECOND, "to": end + SECOND}

    answer = analyze(service, tenant, group_by="trace.user", measure="sum(own_time)", **around_end)

    assert values_by_key(answer) == {"ann": [MINUTE]}
    assert not answer["measures"][0]["is_estimate"]
    assert keys_with_filter(service, tenant, "trace.user", **around_end) == {"ann"}


@pytest.mark.parametrize(("hours", "expected"), [(2, [False, False, True]), (30, [False, True, True])])
def test_measure_is_an_estimate_if_related_spans_are_out_of_reach(service, tenant, hours, expected):
    duration = hours * 60 * MINUTE
    service.feed([request({"batch": [span(start=START - duration, duration=duration)]})], tenant=tenant)

    answer = analyze(service, tenant, measure=["count", "sum(own_time)", "distinct(trace.user)"])

    assert [measure["is_estimate"] for measure in answer["measures"]] == expected


def test_part_of_a_span_is_neither_a_span_nor_a_child(service, tenant):
    whole = span(kind=SERVER, start=START, duration=100)
    part = span(parent=whole, span_id=whole.span_id, start=START, duration=40, attributes={"late": "yes"})
    service.feed([request({"web": [whole, part]})], tenant=tenant)

    answer = analyze(service, tenant, group_by="trace.late", measure=["count", "avg(duration)", "sum(own_time)"])

    assert values_by_key(answer) == {"yes": [1, 100, 100]}


def test_failure_within_a_request_counts_once(service, tenant):
    outer = span(kind=SERVER, start=START)
    inner = span(kind=SERVER, parent=outer, start=START + 5, duration=10, error=True)
    service.feed([request({"web": [outer, inner]})], tenant=tenant)

    by_status = analyze(service, tenant, group_by="status", measure="error_ratio")
    requests = analyze(service, tenant, spans="entry", measure=["count", "error_ratio"])

    (listed,) = service.get("/api/v1/services", RANGE, tenant=tenant)["services"]
    assert values_by_key(by_status) == {"error": [1], "unset": [0]}
    assert requests["total"]["values"] == [listed["requests"], listed["error_ratio"]] == [1, 1]


def test_row_has_no_filter_that_finds_other_rows_too(service, tenant):
    ann, bob = (span(start=START, attributes={"user": user}) for user in ("ann", "bob"))
    child = span(parent=ann, start=START + 1, attributes={"user": "bob", "service.version": "2"})
    for item, step in ((ann, "a"), (ann, "b"), (bob, "b")):
        item.events.add(name=step).attributes.add(key="step").value.string_value = step
    service.feed([request({"web": [ann, bob, child]}, version="1")], tenant=tenant)

    assert keys_with_filter(service, tenant, "trace.user") == {"ann"}
    assert keys_with_filter(service, tenant, "root.user") == {"ann", "bob"}
    assert keys_with_filter(service, tenant, 'event."step"') == {"a", None}
    assert keys_with_filter(service, tenant, "service.version") == {"2"}


def test_list_and_equal_text_are_told_apart(service, tenant):
    spans = [span(start=START, attributes={"accept": text}) for text in ("html", "json", "")]
    spans[-1].attributes[0].value.array_value.values.add(string_value="html")
    service.feed([request({"web": spans})], tenant=tenant)

    labels = {series["metric"]["accept"] for series in gauge(service, tenant, 'group_by="accept"')}

    assert labels == set(values_by_key(analyze(service, tenant, group_by="accept"))) == {"html", "[html]", "json"}
    assert keys_with_filter(service, tenant, "accept") == {"json"}


def test_text_that_is_also_in_an_array_of_a_log_line_has_no_filter(service, tenant):
    records = [record(f'{{"msg": "saved", "tag": {tag}}}', at=START) for tag in ('"a"', '"c"', '["a", "b"]')]
    store_logs(service.store, logs_request({"web": records}), tenant=tenant)

    assert keys_with_filter(service, tenant, "tag", signal="logs") == {"c", '["a","b"]'}


def test_durations_with_units_are_measured(service, tenant):
    spans = [span(start=START, attributes={"took": text}) for text in ("15ms", "1m 2.5s", "0", "n/a", "7")]
    service.feed([request({"web": spans})], tenant=tenant)

    answer = analyze(service, tenant, measure=["sum(took)", "p50(root.took)", "distinct(took)"])

    assert answer["total"]["values"] == [62_515 * MILLISECOND, 15 * MILLISECOND, 5]
    assert [measure["unit"] for measure in answer["measures"]] == ["ns", "ns", ""]
    assert answer["meta"]["hints"][0]["message"].endswith("only the durations count")
    assert gauge(service, tenant, 'measure="sum(took)"')[0]["value"][1] == "62.515"
