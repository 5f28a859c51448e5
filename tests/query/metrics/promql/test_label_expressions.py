"""Regular expressions of matchers and `label_replace` have RE2 syntax and take linear time."""

import pytest

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import API, at, query_instant
from tests.support.metrics import gauge, number

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("text", "expression", "replacement", "expected"),
    [
        ("pod-12", "pod-(.*)", "$1", "12"),
        ("pod-12", "(pod)-(.*)", "${2}/${1}", "12/pod"),
        ("pod-12", "(?P<kind>[a-z(]+)-(?P<number>[0-9]+)", "${number}-$kind", "12-pod"),
        ("pod-12", r"\(?(?:pod)-(?P<n>..)", "$n", "12"),
        ("pod-12", "pod-(.*)", "$2", None),
        ("pod-12", "pod", "x", None),
        ("pod-12", ".*", "$$1", "$1"),
        ("two\nlines", "two.(.*)", "$1", "lines"),
        ("", "(.*)", "none$1", "none"),
        ("Grüße", r"(\p{L}+)", "$1", "Grüße"),
    ],
)
def test_label_replace_expands_groups(service, tenant, text, expression, replacement, expected):
    feed(service, tenant, {"web": [gauge("g", number(1, {"from": text}, at=at(0)), unit="")]})
    quoted = expression.replace("\\", "\\\\")

    (series,) = query_instant(service, tenant, f'label_replace(g, "to", "{replacement}", "from", "{quoted}")', 60)

    assert series["metric"].get("to") == expected


def test_expression_with_exponential_backtracking_is_fast(service, tenant):
    feed(service, tenant, {"web": [gauge("g", number(1, {"from": "a" * 5000}, at=at(0)), unit="")]})

    assert len(query_instant(service, tenant, 'label_replace(g, "to", "x", "from", "(a+)+b")', 60)) == 1
    assert query_instant(service, tenant, 'g{from=~"(a+)+b"}', 60) == []
    assert query_instant(service, tenant, '{__name__=~".*.*.*.*.*.*.*.*.*.*.*.*b"}', 60) == []


@pytest.mark.parametrize("query", ['label_replace(vector(1), "to", "x", "from", "(")', 'g{from=~"\\\\u{1F600}"}'])
def test_invalid_expression_is_rejected(service, tenant, query):
    feed(service, tenant, {"web": [gauge("g", number(1, {"from": "a"}), unit="")]})

    response = service.response(f"{API}/query", {"query": query}, tenant=tenant)

    assert (response.status_code, response.json()["errorType"]) == (400, "bad_data")


@pytest.mark.parametrize(
    ("path", "parameter", "query"),
    [
        ("query", "query", 'g{op=~"GET)|(b"}'),
        ("query", "query", 'g{op!~"GET)|(b"}'),
        ("query", "query", '{__name__=~"g)|(b"}'),
        ("query", "query", 'label_replace(g, "to", "x", "op", "GET)|(b")'),
        ("series", "match[]", 'g{op=~"GET)|(b"}'),
    ],
)
def test_expression_cannot_close_the_group_that_anchors_it(service, tenant, path, parameter, query):
    response = service.response(f"{API}/{path}", {parameter: query}, tenant=tenant)

    assert response.status_code == 400
    assert "unexpected )" in response.json()["error"]


@pytest.mark.parametrize("expression", [r"a\)", "a[)]", "a[])]", "a[^](]", "[[:alpha:])]+", r"\Qa)\E", r"(?i)(A)(\))"])
def test_parenthesis_as_plain_text_is_accepted(service, tenant, expression):
    feed(service, tenant, {"web": [gauge("g", number(1, {"from": "a)"}, at=at(0)), unit="")]})

    (series,) = query_instant(service, tenant, f'label_replace(g, "to", "x", "from", `{expression}`)', 60)

    assert series["metric"]["to"] == "x"
