"""Patterns of log records, their filter, and the comparisons of releases and of traces."""

import itertools
import random

import pytest
from spanhouse_query.filters.log_patterns import shape_text
from spanhouse_query.logs import pattern_comparisons, shapes
from spanhouse_query.logs.shapes import merge_shapes

from tests.support.clock import NOW
from tests.support.logs import ERROR, INFO, WARN, logs_request, record, store_logs
from tests.support.spans import MILLISECOND, SECOND, SERVER, key_values, request, span

MINUTE = 60 * SECOND
START = NOW - 30 * MINUTE
NAMES = ("alice", "bob", "carol", "dave")
ODD = '<b>100%_"sure"</b> \x1b]2J a_b 5% of? [x] *** done\x00'
BODIES = [
    *(f"user {name} opened order {number}" for number, name in enumerate(NAMES * 3)),
    "user alice never opened order 7",
    *(f"request finished with {status}\n  at line {'x' * status}" for status in (200, 404, 500)),
    "request finished with error",
    "GET /a",
    "GET nothing",
    "17",
    "",
    ODD,
    "a_b fits x_y",
    "aXb fits xZy",
    "é" * 255 + "x€ is cut within a character",
]


def patterns(service, tenant, /, **parameters):
    answer = service.get("/api/v1/logs/patterns", parameters, tenant=tenant)
    assert sum(own["records"] for own in answer["patterns"]) + answer["other"] == answer["records"]
    return answer


def counts(answer):
    return {own["pattern"]: own["records"] for own in answer["patterns"]}


def bodies(service, tenant, q):
    return [own["body"] for own in service.get("/api/v1/logs", {"q": q}, tenant=tenant)["logs"]]


@pytest.fixture(scope="module")
def lines(service, shared_tenant):
    records = [record(body, at=START + n, severity=WARN if n == 1 else INFO) for n, body in enumerate(BODIES)]
    store_logs(service.store, logs_request({"shop": records, "mail": records[:2]}), tenant=shared_tenant)
    return shared_tenant


@pytest.mark.slow
def test_lines_that_differ_in_variable_words_have_one_pattern(service, lines):
    answer = patterns(service, lines, service="shop")

    first = answer["patterns"][0]
    assert (first["pattern"], first["records"], first["severity"]) == ("user * opened order *", 12, "warn")
    assert (first["example"], first["first_seen"], first["last_seen"]) == (BODIES[1], str(START), str(START + 11))
    assert counts(answer)["request finished with *"] == 3
    assert (answer["records"], answer["other"], answer["meta"]["truncated"]) == (len(BODIES), 0, False)
    assert list(counts(patterns(service, lines, service="mail"))) == [f"user {n} opened order *" for n in NAMES[:2]]


@pytest.mark.slow
def test_filter_of_each_pattern_selects_its_records(service, lines):
    found = [(own, bodies(service, lines, own["q"])) for own in patterns(service, lines)["patterns"]]

    assert [len(selected) for _, selected in found] == [own["records"] for own, _ in found]
    assert sorted(body for _, selected in found for body in selected) == sorted(BODIES + BODIES[:2])


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("q", "count"),
    [
        ('pattern = "user * opened order *"', 15),
        ('pattern = "user=bob, opened order 99"', 4),
        ('pattern in ("GET *", "*")', 2),
        ('pattern != "user * opened order *"', len(BODIES) - 13),
    ],
)
def test_wildcard_stands_for_words_and_a_line_for_its_pattern(service, lines, q, count):
    assert len(bodies(service, lines, q)) == count


@pytest.mark.slow
def test_dates_and_hosts_do_not_split_patterns_and_filters_stay_exact(service, tenant):
    texts = [f"[{date} 10:00:00] worker started" for date in ("Sun Jan 31", "Mon Feb 01", "Tuesday, February 2")]
    texts += [f"refused connection from {host}" for host in ("10.0.0.1", "mail.example", "nobody")]
    texts += ["web closed after 5 seconds idle"]
    texts += [f"{name} closed after 2 minutes 5 seconds idle" for name in ("web", "db", "api", "mail")]
    store_logs(service.store, logs_request({"shop": [record(text, at=START) for text in texts]}), tenant=tenant)

    answer = patterns(service, tenant)

    assert counts(answer) == {
        "* worker started": 3,
        "refused connection from *": 2,
        "refused connection from nobody": 1,
        "web closed after * seconds idle": 1,
        "* closed after * minutes * seconds idle": 4,
    }
    selected = {pattern["pattern"]: len(bodies(service, tenant, pattern["q"])) for pattern in answer["patterns"]}
    assert selected == counts(answer)


def test_query_splits_words_as_ingest_does(service, lines):
    sql = f"SELECT body FROM logs WHERE tenant = '{lines}' AND shape != cityHash64({shape_text('body')})"
    assert service.store.rows(sql) == [{"body": BODIES[-1]}]  # its text has a replacement character


def test_records_beyond_the_limits_count_as_other(service, lines, monkeypatch):
    limited = patterns(service, lines, limit=1)
    monkeypatch.setattr(shapes, "MAX_SHAPES", 6)
    monkeypatch.setattr("spanhouse_query.filters.values._NUMBERS_PER_PARAMETER", 2)
    few_shapes = patterns(service, lines)

    assert (limited["records"], limited["other"]) == (len(BODIES) + 2, len(BODIES) - 10)
    assert (few_shapes["records"], few_shapes["meta"]["truncated"]) == (len(BODIES) + 2, True)
    assert 0 < few_shapes["other"] < limited["other"]


@pytest.mark.slow
def test_selection_and_tenant_limit_the_patterns(service, lines, tenant):
    assert counts(patterns(service, lines, q="severity >= warn", service="shop")) == {"user bob opened order *": 1}
    assert patterns(service, lines, **{"from": START + SECOND})["records"] == 0
    assert patterns(service, tenant)["records"] == 0
    assert patterns(service, tenant, compare="status = error")["records"] == 0


def test_merging_repeats_and_keeps_two_words():
    mails = {("mail", "from", *pair, "sent") for pair in itertools.product(NAMES, "wxyz")}
    short = {("hello", name) for name in NAMES}

    merged = merge_shapes(mails | short)

    assert {merged[own] for own in mails} == {("mail", "from", "*", "sent")}
    assert {merged[own] for own in short} == short


@pytest.mark.slow
def test_release_shows_its_new_patterns_first(service, tenant):
    def send(version, at, *texts):
        records = [record(text, at=at) for text in texts]
        store_logs(service.store, logs_request({"shop": records}, version=version), tenant=tenant, received_at=at)

    send("0.9", NOW - 300 * MINUTE, "cache is cold")
    send("1.0", NOW - 150 * MINUTE, *(f"user {name} logged in" for name in NAMES[:3]), "old line")
    send("1.1", NOW - 90 * MINUTE, "started before the range")
    send("1.1", START, "user zoe logged in", "user zoe logged in", "cache is cold")

    answer = patterns(service, tenant, service="shop", release="1.1")

    assert [(own["pattern"], own["records"], own["other_versions"], own["is_new"]) for own in answer["patterns"]] == [
        ("cache is cold", 1, 0, True),
        ("user * logged in", 2, 3, False),
    ]
    assert answer["release"]["other_versions"] == 4
    first = patterns(service, tenant, service="shop", release="0.9", **{"from": "now-6h", "to": "now-4h"})
    assert [own["is_new"] for own in first["patterns"]] == [False]


@pytest.mark.slow
def test_logs_without_a_version_follow_the_releases_of_spans(service, tenant):
    for version, at in (("1.0", START - 10 * MINUTE), ("1.1", START)):
        export = request({"shop": [span(start=at)]})
        export.resource_spans[0].resource.attributes.extend(key_values({"service.version": version}))
        service.feed([export], tenant=tenant, received_at=at + 5 * SECOND)
    records = [record("usual", at=START - 10 * MINUTE), record("usual", at=START), record("surprise", at=START)]
    store_logs(service.store, logs_request({"shop": records}), tenant=tenant)

    answer = patterns(service, tenant, service="shop", release="1.1")

    assert [(own["pattern"], own["is_new"]) for own in answer["patterns"]] == [("surprise", True), ("usual", False)]


@pytest.fixture(scope="module")
def traces(service):
    """Orders fail far more often than the many visits. Failed orders log a timeout instead of their payment."""
    tenant, rnd, spans, records = f"traces{NOW}", random.Random(1), [], []
    for number in range(600):
        name = "order" if number % 4 == 0 else "visit"
        fails, at = rnd.random() < (0.4 if name == "order" else 0.02), START + number * MILLISECOND
        ids = {"trace_id": rnd.randbytes(16), "attributes": {"half": rnd.random() < 0.5}}
        spans.append(root := span(name, kind=SERVER, start=at, parent=b"upstream", **ids))
        root.status.code = 2 * fails
        records += [record(f"handling {name} {step}", at=at, span=root) for step in range(2)]
        if name == "order":
            text = f"gateway timeout after {number} ms" if fails else "payment accepted"
            records.append(record(text, at=at, span=root, severity=ERROR if fails else INFO))
    service.feed([request({"shop": spans})], tenant=tenant)
    store_logs(service.store, logs_request({"shop": records}), tenant=tenant)
    return tenant, sum(own.status.code == 2 for own in spans)


def significant(answer):
    return [own["pattern"] for own in answer["patterns"] if own["difference"]["significant"]]


@pytest.mark.slow
def test_failed_traces_differ_in_their_cause_and_not_in_their_operation(service, traces):
    tenant, failed = traces

    answer = patterns(service, tenant, compare="status = error")

    assert significant(answer) == ["gateway timeout after * ms", "payment accepted"] == list(counts(answer))[:2]
    assert answer["comparison"]["selected_looked_at"] == failed
    timeout = answer["patterns"][0]
    assert (timeout["difference"]["selected"], timeout["difference"]["rest"]) == (timeout["records"], 0)
    (handling,) = (own for own in answer["patterns"] if own["pattern"] == "handling order *")
    assert 2 * (handling["difference"]["selected"] + handling["difference"]["rest"]) == handling["records"]


@pytest.mark.slow
def test_random_halves_do_not_differ(service, traces):
    assert significant(patterns(service, traces[0], compare="half = true")) == []


@pytest.mark.slow
def test_many_traces_are_sampled(service, traces, monkeypatch):
    monkeypatch.setattr(pattern_comparisons, "SAMPLE_SIZE", 30)
    monkeypatch.setattr(pattern_comparisons, "_CANDIDATES", 300)

    answer = patterns(service, traces[0], compare="status = error", q="severity = error")

    assert 30 <= answer["comparison"]["selected_looked_at"] <= 31
    assert significant(answer) == ["gateway timeout after * ms"]


@pytest.mark.parametrize(
    ("parameters", "parameter", "detail"),
    [
        ({"release": "1.1"}, "release", "needs the parameter service"),
        ({"release": "1.1", "service": "shop", "compare": "status = error"}, "compare", "cannot be combined"),
        ({"compare": "status = broken"}, "compare", "error"),
        ({"compare": 'operation =~ "("'}, "compare", "not a regular expression"),
    ],
)
def test_invalid_comparison_names_its_parameter(service, tenant, parameters, parameter, detail):
    response = service.response("/api/v1/logs/patterns", parameters, tenant=tenant)

    assert (response.status_code, response.json()["parameter"]) == (400, parameter)
    assert detail in response.json()["detail"]


def test_unknown_release_is_not_found(service):
    response = service.response("/api/v1/logs/patterns", {"release": "9", "service": "shop"})

    assert (response.status_code, "neither logs nor a release" in response.text) == (404, True)
