"""Rules in which LogQL differs from PromQL, from ClickHouse, or from the way in which records are stored."""

import math

import pytest

from tests.query.compat.loki.client import START, Loki
from tests.support.logs import record
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

ORDER = '{"at": 1e3, "level":"error","msg":"no","price":19.90,"tax":{"price":2.50},"stack":"E\\n    at f (/a.js:1:1)"}'


def with_metadata(name, *entries):
    return [record(line, at=START + n * SECOND, attributes={name: value}) for n, (line, value) in enumerate(entries)]


@pytest.fixture(scope="module")
def loki(service, shared_tenant):
    loki = Loki(service, shared_tenant)
    streams = {
        "order": [ORDER, '{"price":19.9,"n":2.0,"note":":5,"}'],
        "peers": ["peer=10.1.2.3:51234", "peer=192.0.2.9:40000", "peer=[2001:db8::1]:80", "peer=1010.1.2.3"],
        "levels": with_metadata("level", ("a", "info"), ("b", "notice"), ("c", "audit"), ("d", "")),
        "clash": with_metadata("user", ("user=guest", "gate"), ('{"msg":"a","user":"root"}', "gate"), ("x", "cron")),
        "units": ["kind=panic took=unknown size=1,000", "kind=slow took=8760h size=1.5B"],
        "joined": ["ERROR in cart\n  retry after timeout"],
        "wrapped": [f"2024-01-01T00:00:0{second}Z stdout F text" for second in range(2)],
    }
    loki.store(streams)
    return loki


def test_list_has_the_line_and_the_numbers_that_were_sent(loki):
    assert loki.entries('{service_name="order"}')[0][1] == ORDER
    (_, line, labels), (_, _, other_labels) = loki.entries('{service_name="order"} | json')
    assert (line, labels["price"], labels["tax_price"], other_labels["note"]) == (ORDER, "19.90", "2.50", ":5,")
    assert "exception_stacktrace" not in labels


@pytest.mark.parametrize(
    ("name", "stages", "seconds"),
    [
        ("order", r'|= `"price":19.90` |= `1e3, "level"` |= `"stack":"E\n` != "exception"', [0]),
        ("order", '| json | price="19.90" | tax_price="2.50" | at="1e3"', [0]),
        ("order", '| json | price="19.9" | n="2.0"', [1]),
        ("order", '| json tax="tax.price" | tax="2.50"', [0]),
        ("order", '| line_format "{{__line__}}" | json tax="tax.price" | json | tax="2.50" | price="19.90"', [0]),
        ("peers", '| logfmt | peer = ip("10.0.0.0/8") or peer = ip("2001:db8::/32")', [0, 2]),
        ("peers", '| logfmt | peer != ip("10.0.0.0/8")', [1, 2, 3]),
        ("levels", '| level!="info"', [1, 2, 3]),
        ("levels", '| level=""', [3]),
        ("clash", '| logfmt | user="gate" | user_extracted="guest"', [0]),
        ("clash", '| json | user="gate" | user_extracted="root"', [1]),
        ("clash", '| json name="user" | name="root"', [1]),
        ("units", '| logfmt | kind="panic" or took > 1s | __error__=""', [0, 1]),
        ("units", '| logfmt | took > 1s or kind="panic" | __error__=""', [1]),
        ("units", '| logfmt | took == 1y | __error__=""', [1]),
        ("units", '| kind="" | logfmt took | size=""', [0, 1]),
        ("joined", '!~ "ERROR.*timeout" |~ "(?s)ERROR.*timeout"', [0]),
    ],
)
def test_filters(loki, name, stages, seconds):
    assert loki.seconds(f'{{service_name="{name}"}} {stages}') == seconds


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        (
            'sum by (level) (count_over_time({service_name="levels"}[1m]))',
            {"level=info": 1, "level=notice": 1, "level=audit": 1, "": 1},
        ),
        ('count_over_time({service_name="clash"} | drop service_name [1m])', {"user=gate": 2, "user=cron": 1}),
        ('count_over_time({service_name="wrapped"} | drop service_name [1m])', {"stream=stdout": 2}),
        ('sum(bytes_over_time({service_name="order"} |= "msg" [1m]))', {"": len(ORDER)}),
        ('sum(sum_over_time({service_name="units"} | logfmt | unwrap bytes(size) [1m]))', {"": 1001}),
        ('sum(rate_counter({service_name="order"} | json | unwrap at [1m]))', {"": 0}),
        ("vector(1) / vector(0)", {"": pytest.approx(math.nan, nan_ok=True)}),
        ("vector(-3^2) - 2^2", {"": 5}),
    ],
)
def test_series(loki, query, expected):
    assert loki.vector(query) == expected


@pytest.mark.parametrize(
    ("query", "warning"),
    [
        ('{service_name="units"} | kind="slow"', "without a parser"),
        ('sum by (kind) (rate({service_name="units"}[1m]))', "without a parser"),
        ('{service_name="units"} | logfmt --keep-empty', "empty labels"),
        ('rate({service_name="units"}[1m]) by (service_name)', "a grouping after rate"),
        ("abs(vector(1))", "the function abs"),
    ],
)
def test_difference_from_loki_is_a_warning(loki, query, warning):
    (text,) = loki.get(query=query).json()["warnings"]
    assert warning in text


def test_metadata_and_levels_need_no_parser(loki):
    assert loki.get(query="sum by (user, level, detected_level) (rate({}[1m]))").json()["warnings"] == []


def test_level_that_was_sent_is_a_label_of_streams(loki):
    assert loki.get("label").json()["data"] == ["level", "service_name"]
    streams = loki.get("series", match='{service_name="levels"}').json()["data"]
    assert [labels.get("level") for labels in streams] == ["audit", "info", "notice", None]


def test_form_with_an_end_in_the_future_reads_the_time_before_now(loki):
    form = {"query": '{service_name="levels"}', "since": "1h", "end": "now+2h", "direction": "Forward", "limit": 1}
    response = loki.service.client.post("/loki/api/v1/query_range", data=form, headers={"X-Scope-OrgID": loki.tenant})
    assert response.json()["data"]["result"][0]["values"] == [[str(START), "a"]]


@pytest.mark.parametrize(("name", "value"), [("shards", "0_of_2"), ("storeChunks", "{}")])
def test_parameter_without_an_effect_causes_a_warning(loki, name, value):
    answer = loki.get(query="{}", **{name: value}).json()

    assert answer["data"]["result"] == loki.result("{}")
    (warning,) = answer["warnings"]
    assert name in warning
