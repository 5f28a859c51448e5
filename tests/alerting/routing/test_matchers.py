import pytest
from spanhouse_alerting.records.matchers import Matcher, format_matchers, matches, parse_matchers


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("{}", []),
        (' { a = "x, y" , b!~ c d ,} ', [("a", "=", "x, y"), ("b", "!~", "c d")]),
        ("a=", [("a", "=", "")]),
        (r'a=~"\d+\\.\"\n"', [("a", "=~", '\\d+\\."\n')]),
        ('service.name!="ü", "a b"=c', [("service.name", "!=", "ü"), ("a b", "=", "c")]),
        ("a=~x{2}", [("a", "=~", "x{2}")]),
    ],
)
def test_matchers_are_parsed_and_formatted(text, expected):
    matchers = parse_matchers(text)
    assert matchers == tuple(Matcher(*fields) for fields in expected)
    assert parse_matchers(format_matchers(matchers)) == matchers


@pytest.mark.parametrize("text", ["a", "=b", 'a="b', 'a=b"c', 'a="b"c', "a=b,,c=d", '""=a', "a=~("])
def test_invalid_matchers(text):
    with pytest.raises(ValueError, match=r"matcher|double quote|regular expression"):
        parse_matchers(text)


@pytest.mark.parametrize("expression", ["(a+)+b", "(a|aa)*b", "(.*a){20}b", "(a*)*b"])
def test_regular_expressions_do_not_backtrack(expression):
    matcher = Matcher("name", "=~", expression)
    assert not matcher.accepts("a" * 10_000 + "!b!")
    assert matcher.accepts("a" * 10_000 + "b")


def test_unicode_classes_can_be_repeated():
    matcher = Matcher("name", "=~", r"[\pL\d-]{1,63}\.\p{Greek}")
    assert [matcher.accepts(name) for name in ("größe-1.λ", "123.1", "ä" * 64 + ".λ")] == [True, False, False]


@pytest.mark.parametrize(
    "expression",
    ["[ab]{1000}c" * 100, "[ab]{1000}c" * 100 + r"\pL", "a" * 200_000, "(a" * 30_000 + ")" * 30_000],
    ids=len,
)
def test_huge_regular_expressions_are_rejected(expression):
    with pytest.raises(ValueError, match="invalid regular expression"):
        Matcher("name", "=~", expression)


@pytest.mark.parametrize(
    ("label", "value", "expected"),
    [
        ("request", "GET /orders/{id}", True),
        ("request", r"GET ^orders/(?P<id>\d+)$", True),
        ("request", "POST /orders/{id}", False),
        ("request", "GET /orders/{}", False),
        ("span_name", "GET /orders/{id}", False),
    ],
)
def test_regular_expression_of_a_route_names_its_request(label, value, expected):
    for operator, is_match in (("=", expected), ("!=", not expected)):
        matchers = parse_matchers(rf'{label}{operator}"GET ^orders/(?P<id>\d+)$"')
        assert matches(matchers, {label: value}) == is_match
