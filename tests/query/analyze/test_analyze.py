"""The endpoint /api/v1/analyze, against values that the tests compute from their input."""

import random
from collections import defaultdict
from typing import NamedTuple

import numpy as np
import pytest
from spanhouse_query.analyze import periods
from spanhouse_query.analyze.periods import Analysis
from spanhouse_storage import QueryTooLarge

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.logs import ERROR, INFO, logs_request, record, store_logs
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, request, span

PATH = "/api/v1/analyze"
MINUTE = 60 * SECOND
START = NOW // MINUTE * MINUTE - 30 * MINUTE
RANGE = {"from": START, "to": START + 10 * MINUTE}
MEASURES = {
    "count": len,
    "error_ratio": lambda calls: np.mean([call.has_failed for call in calls]),
    "distinct(root.user.id)": lambda calls: len({call.user for call in calls}),
    "sum(duration)": lambda calls: sum(call.duration for call in calls),
    "avg(rows)": lambda calls: np.mean([call.rows for call in calls]),
    "min(rows)": lambda calls: min(call.rows for call in calls),
    "max(duration)": lambda calls: max(call.duration for call in calls),
    "p99(duration)": lambda calls: np.percentile([call.duration for call in calls], 99),
}


class Call(NamedTuple):
    """A statement below a request of a customer."""

    at: int
    customer: str | None
    user: int
    table: str
    duration: int
    rows: int
    has_failed: bool


@pytest.fixture(scope="module")
def shop(service):
    """Return a tenant, and its calls in RANGE and in the ten minutes before."""
    generator, tenant, calls = random.Random(1), fresh_tenant(), []
    for _ in range(2):
        spans = {"web": [], "orders": []}
        for _ in range(200):
            call = Call(
                at=START + generator.randrange(-10 * MINUTE, 10 * MINUTE),
                customer=generator.choice([None, "acme", "acme", "a, b", 'say "hi"', "globex"]),
                user=generator.randrange(30),
                table=generator.choice(["carts", "prices"]),
                duration=generator.randrange(1, 900 * MILLISECOND),
                rows=generator.randrange(-5, 100),
                has_failed=generator.random() < 0.2,
            )
            attributes = {"user.id": call.user} | ({"tenant.id": call.customer} if call.customer else {})
            root = span("GET /", kind=SERVER, start=call.at - 5 * SECOND, duration=7 * SECOND, attributes=attributes)
            details = {"db.collection.name": call.table, "rows": call.rows}
            statement = span(
                "SELECT",
                parent=root,
                kind=CLIENT,
                start=call.at,
                duration=call.duration,
                error=call.has_failed,
                attributes=details,
            )
            spans["web"].append(root)
            spans["orders"].append(statement)
            calls.append(call)
        service.feed([request(spans, version="1.0")], tenant=tenant)
    return tenant, calls


def analyze(service, tenant, /, **parameters):
    return service.get(PATH, RANGE | parameters, tenant=tenant)


def values_by_key(answer):
    return {row["keys"][0]: row["values"] for row in answer["groups"]}


def measure(calls, start, length):
    selected = [call for call in calls if start <= call.at < start + length]
    empty = [0, None, 0, 0, None, None, None, None]
    return pytest.approx([function(selected) for function in MEASURES.values()] if selected else empty)


def needs_too_much_memory(monkeypatch):
    read = Analysis._read

    async def fail_first(*arguments, **options):
        if not arguments[-1].is_frugal:
            raise QueryTooLarge("memory limit exceeded")
        return await read(*arguments, **options)

    monkeypatch.setattr(Analysis, "_read", fail_first)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("order", ["desc", "asc"])
def test_groups_other_and_total_have_the_values_of_their_spans(service, shop, order):
    tenant, calls = shop
    groups = defaultdict(list)
    for call in calls:
        groups[call.customer, call.table].append(call)
    durations = {keys: sum(call.duration for call in group if call.at >= START) for keys, group in groups.items()}
    first = sorted(groups, key=durations.get, reverse=order == "desc")[:4]
    others = [call for keys, group in groups.items() if keys not in first for call in group]

    answer = analyze(
        service,
        tenant,
        service="orders",
        group_by="root.tenant.id, db.collection.name",
        measure=list(MEASURES),
        sort="SUM( duration )",
        order=order,
        limit=4,
        step="1m",
        compare="true",
    )

    assert [tuple(row["keys"]) for row in answer["groups"]] == first
    assert (answer["other_groups"], answer["meta"]["truncated"]) == (6, True)
    assert answer["times"] == [str(START + minute * MINUTE) for minute in range(10)]
    assert not any(measure["is_estimate"] for measure in answer["measures"])
    rows = [*answer["groups"], answer["other"], answer["total"]]
    for row, members in zip(rows, [*map(groups.get, first), others, calls], strict=True):
        for start, whole, series in ((START, "values", "series"), (START - 10 * MINUTE, "previous", "previous_series")):
            assert row[whole] == measure(members, start, 10 * MINUTE)
            for minute, values in enumerate(zip(*row[series], strict=True)):
                assert list(values) == measure(members, start + minute * MINUTE, MINUTE)


@pytest.mark.slow
def test_analysis_that_needs_too_much_memory_keeps_its_groups_and_says_what_it_estimates(service, shop, monkeypatch):
    parameters = {"group_by": "root.tenant.id", "measure": list(MEASURES), "limit": 2, "compare": "true"}
    exact = analyze(service, shop[0], service="orders", **parameters)
    needs_too_much_memory(monkeypatch)

    answer = analyze(service, shop[0], service="orders", **parameters)

    estimates = [measure["name"] for measure in answer["measures"] if measure["is_estimate"]]
    assert estimates == ["distinct(root.user.id)", "p99(duration)"]
    assert answer["other_groups"] == exact["other_groups"] == 3
    for row, expected in zip([*answer["groups"], answer["other"]], [*exact["groups"], exact["other"]], strict=True):
        assert (row["keys"], row["values"][:-1]) == (expected["keys"], pytest.approx(expected["values"][:-1]))
        assert row["previous"] == pytest.approx(expected["previous"], rel=0.05)


@pytest.mark.slow
@pytest.mark.parametrize(
    "group_by",
    ["root.tenant.id,status", 'trace."tenant.id"', "root.service,root.operation,kind", "service.version,rows"],
)
def test_filter_of_a_row_selects_its_spans(service, shop, group_by):
    answer = analyze(service, shop[0], group_by=group_by, limit=6)

    assert answer["groups"]
    for row in answer["groups"]:
        assert analyze(service, shop[0], q=row["q"])["total"]["values"] == row["values"], row["q"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "q", ["root.tenant.id = acme", 'root."tenant.id"="acme"', "trace.tenant.id:acme", "root.tenant.id in (acme, x)"]
)
def test_filter_names_an_attribute_of_the_root_also_if_that_began_before_the_range(service, shop, q):
    tenant, calls = shop
    call = next(call for call in calls if call.customer == "acme")
    instant = {"from": call.at, "to": call.at + 1, "q": f"{q} and kind = client"}

    assert analyze(service, tenant, **instant, group_by="root.user.id")["groups"][0]["keys"] == [str(call.user)]
    assert len(service.get("/api/v1/traces", instant, tenant=tenant)["traces"]) == 1


@pytest.mark.slow
def test_attribute_whose_key_begins_with_root_is_still_found(service, tenant):
    spans = [span(start=START, attributes={"root.cause": "disk", "trace.id": "a1"}), span(start=START)]
    service.feed([request({"web": spans})], tenant=tenant)

    for q in ("root.cause = disk", "trace.id = a1"):
        assert analyze(service, tenant, q=q)["total"]["n"] == 1
    answer = analyze(service, tenant, group_by="span.root.cause,trace.id")
    assert [row["keys"] for row in answer["groups"]] == [[None, None], ["disk", "a1"]]
    assert [analyze(service, tenant, q=row["q"])["total"]["n"] for row in answer["groups"]] == [1, 1]
    assert not analyze(service, tenant, q="root.cause = memory")["meta"].get("hints")
    (hint,) = analyze(service, tenant, q="root.trace.idd = a1")["meta"]["hints"]
    assert hint["suggestions"] == ["root.trace.id = a1"]


@pytest.mark.slow
def test_long_root_that_ends_after_the_range_gives_its_attributes(service, tenant):
    job = span("job", start=START, duration=25 * MINUTE, attributes={"tenant.id": "acme"})
    service.feed([request({"batch": [job, span("step", parent=job, start=START + MINUTE)]})], tenant=tenant)

    answer = analyze(service, tenant, group_by="root.tenant.id", q="root.tenant.id exists")

    assert values_by_key(answer) == {"acme": [1]}


def test_own_time_leaves_out_the_time_in_which_a_child_runs(service, tenant):
    root = span("request", start=START, duration=100)
    children = [span("call", parent=root, start=START + start, duration=30) for start in (10, 20, 90)]
    service.feed([request({"web": [root, *children]})], tenant=tenant)

    answer = analyze(service, tenant, group_by="operation", measure=["sum(own_time)", "p100(own_time)", "rate"])

    assert values_by_key(answer) == {"call": [90, 30, 3 / 600], "request": [50, 50, 1 / 600]}
    assert [measure["unit"] for measure in answer["measures"]] == ["ns", "ns", "/s"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "q", ["rows exists or user.id exists", "root.service = web", "{service = web} >> {rows < 100}"]
)
def test_own_times_of_whole_traces_add_up_to_the_durations_of_their_roots(service, shop, q):
    whole = {"from": START - 11 * MINUTE, "to": START + 11 * MINUTE}

    answer = analyze(service, shop[0], q=q, measure="sum(own_time)", **whole)

    assert answer["total"]["values"] == [len(shop[1]) * 7 * SECOND]


def test_own_time_and_percentiles_of_many_spans_are_estimated(service, tenant, monkeypatch):
    roots = [span(trace_id=number.to_bytes(16), start=START, duration=1000 + number) for number in range(1, 1001)]
    children = [span("call", parent=root, start=START, duration=600) for root in roots]
    service.feed([request({"web": [*roots, *children]})], tenant=tenant)
    monkeypatch.setattr(periods, "_BYTES_PER_VALUE", service.store.queries.limits.memory // 400)

    answer = analyze(service, tenant, operation="operation", measure=["sum(own_time)", "p99", "sum(duration)"])

    assert answer["total"]["values"] == [pytest.approx(900_500, rel=0.1), pytest.approx(1990, rel=0.01), 1_500_500]
    assert [measure["is_estimate"] for measure in answer["measures"]] == [True, True, False]


def test_counts_respect_sampling(service, tenant):
    spans = [span(start=START, duration=size, attributes={"size": -size}, error=size > 1) for size in (1, 5)]
    spans[1].trace_state = "ot=th:c"  # one in four
    service.feed([request({"web": spans})], tenant=tenant)

    answer = analyze(service, tenant, measure=["count", "sum(size)", "avg(size)", "error_ratio", "median(duration)"])

    assert (answer["groups"], answer["other"], answer["total"]["n"]) == ([], None, 2)
    assert answer["total"]["values"] == pytest.approx([5, -21, -4.2, 0.8, 5])
    assert answer["meta"]["sampling"] == {"stored": 2, "adjusted": 5}
    assert all(measure["is_estimate"] for measure in answer["measures"])


@pytest.mark.slow
def test_numbers_group_with_equal_strings_and_other_values_are_no_numbers(service, tenant):
    spans = [span(start=START, attributes={"code": value}) for value in (200, "200", "", float("inf"), 0)]
    for text in ("a", "b"):
        spans[-1].attributes[0].value.array_value.values.add(string_value=text)
    service.feed([request({"web": spans})], tenant=tenant)

    answer = analyze(service, tenant, group_by="code", measure=["sum(code)", "count"])

    expected = {"200": [400, 2], "": [None, 1], '["a","b"]': [None, 1], "inf": [None, 1]}
    assert values_by_key(answer) == expected
    assert {row["q"] for row in answer["groups"]} == {'code = "200"', 'code = ""', 'code = "inf"', None}
    assert analyze(service, tenant, q='code = "200"')["total"]["n"] == 2


def test_steps_that_the_range_cuts_have_the_rate_of_their_part(service, tenant):
    service.feed([request({"web": [span(start=START + second * SECOND) for second in range(120)]})], tenant=tenant)

    answer = analyze(
        service, tenant, measure="rate", step="1m", **{"from": START + 45 * SECOND, "to": START + 70 * SECOND}
    )

    assert (answer["total"]["series"], answer["total"]["n"]) == ([[1, 1]], 25)


@pytest.mark.slow
def test_log_records_are_grouped_also_by_their_trace(service, tenant):
    root = span(start=START, attributes={"tenant.id": "acme"})
    service.feed([request({"web": [root]})], tenant=tenant)
    records = [
        record("sent", at=START, span=root, severity=INFO, attributes={"bytes": 10}),
        record("sent", at=START, span=root, severity=ERROR, attributes={"bytes": 30}),
        record("sent", at=START, severity=INFO, attributes={"bytes": 5}),
        record("other", at=START),
    ]
    store_logs(service.store, logs_request({"web": records}), tenant=tenant)
    parameters = {"signal": "logs", "q": "sent", "measure": ["sum(bytes)", "error_ratio"]}

    answer = analyze(service, tenant, **parameters, group_by="root.tenant.id,service")

    assert values_by_key(answer) == {"acme": [40, 0.5], None: [5, 0]}
    first, without_trace = answer["groups"]
    assert (without_trace["q"], without_trace["traces"]) == (None, None)
    assert analyze(service, tenant, signal="logs", q=first["q"], traces=first["traces"])["total"]["n"] == 2


@pytest.mark.slow
def test_filter_of_a_row_selects_the_spans_whose_root_is_missing(service, tenant):
    spans = [span(start=START), span(start=START), span("orphan", parent=b"12345678", start=START)]
    service.feed([request({"web": spans})], tenant=tenant)

    for group_by in ("root.service,root.operation", "root.kind,root.status,root.duration"):
        missing = analyze(service, tenant, group_by=group_by)["groups"][-1]
        assert values_by_key(analyze(service, tenant, q=missing["q"], group_by="operation")) == {"orphan": [1]}


@pytest.mark.slow
def test_records_are_grouped_by_the_other_names_that_filters_have_for_fields(service, tenant):
    records = [
        record("failed", at=START, severity=ERROR),
        record('{"message": "failed", "level": "error"}', at=START),
        record("sent", at=START, severity=INFO, attributes={"level": "gold", "msg": "paid"}),
    ]
    store_logs(service.store, logs_request({"web": records}), tenant=tenant)

    answer = analyze(service, tenant, signal="logs", group_by="level,message", measure=["count", "distinct(msg)"])

    rows = [(row["keys"], row["values"]) for row in answer["groups"]]
    assert rows == [(["error", "failed"], [2, 1]), (["gold", "paid"], [1, 1])]
    assert [analyze(service, tenant, signal="logs", q=row["q"])["total"]["n"] for row in answer["groups"]] == [2, 1]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("parameters", "ending"),
    [
        ({"group_by": "service,rowz"}, "rowz; similar names: rows"),
        ({"group_by": "root.tenant.idd"}, "root.tenant.idd; similar names: root.tenant.id"),
        ({"measure": "sum(Duration)"}, "Duration; similar names: duration"),
        ({"measure": "avg(rowz)"}, "rowz; similar names: rows"),
        ({"measure": "p99(rowz)"}, "rowz; similar names: rows"),
        ({"measure": "distinct(zone)"}, "zone"),
        ({"group_by": "tenant.id", "service": "orders"}, None),
        ({"group_by": "rows", "limit": 1}, None),
    ],
)
def test_name_that_no_span_has_gets_a_hint(service, shop, parameters, ending):
    hints = analyze(service, shop[0], **parameters)["meta"].get("hints") or []

    assert [hint["message"] for hint in hints] == ([f"no selected span has a value for {ending}"] if ending else [])


@pytest.mark.slow
def test_empty_result_has_zero_counts_and_a_hint(service, shop):
    answer = analyze(service, shop[0], q="rowz > 1", group_by="service", measure=["count", "p50"], compare="true")

    assert (answer["groups"], answer["other"], answer["total"]["values"]) == ([], None, [0, None])
    assert answer["meta"]["hints"][0]["suggestions"] == ["rows > 1"]


@pytest.mark.parametrize(
    ("parameters", "message"),
    [
        ({"measure": "p101(duration)"}, "is no measure"),
        ({"measure": "count(user.id)"}, "distinct(NAME)"),
        ({"measure": "sum(service)"}, "service is not a number"),
        ({"measure": "p99", "signal": "logs"}, "needs a numeric attribute"),
        ({"measure": "count", "sort": "rate"}, "sort must be one of the measures"),
        ({"group_by": "a,b,c,d"}, "at most 3 names"),
        ({"group_by": '"' + '\\"' * 4100}, "at most 8,192 characters"),
        ({"measure": "a" * 8193}, "at most 8,192 characters"),
        ({"group_by": "trace.duration"}, "try root.duration"),
        ({"signal": "logs", "operation": "GET"}, "does not apply to signal=logs"),
        ({"traces": "status = error"}, "does not apply to signal=spans"),
        ({"group_by": "service", "limit": 1000, "step": "1s"}, "use a lower limit or a longer step"),
    ],
)
def test_invalid_request_says_what_to_write(service, parameters, message):
    response = service.response(PATH, RANGE | parameters)

    assert response.status_code in (400, 422)
    assert message in response.json()["detail"]


def test_sum_of_text_has_a_hint(service, shop):
    (hint,) = analyze(service, shop[0], measure="sum(db.collection.name)")["meta"]["hints"]

    assert hint["message"] == "no selected span has a number in db.collection.name"
