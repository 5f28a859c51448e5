"""Filters on spans and on series are parsed to syntax trees, and errors say how to correct them."""

from __future__ import annotations

from functools import partial

import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_query.filter_error import FilterTooLarge
from spanhouse_query.filters import LOG, SERIES, FilterError, parse, parse_names, parse_search, parse_traces
from spanhouse_query.filters.ast import And, Attribute, Compare, Exists, Field, In, Not, Or
from spanhouse_query.filters.lexer import straighten

SERVICE = Compare(Field("service"), "=", "cart")
SLOW = Compare(Field("duration"), ">", 250_000_000)
PIECES = st.sampled_from([*" :-*()[]{}'\"=>,@", "a", "a.b", "1", "not ", " or ", " in ", " TO ", "level", "service"])
PRESENT = Exists(Attribute("any", "x"))
SERVER_ERROR = Compare(Attribute("any", "http.response.status_code"), ">=", 500.0)


@pytest.mark.parametrize(
    ("text", "node"),
    [
        ('service = "cart"', SERVICE),
        ('service="cart"', SERVICE),
        (
            'service = "cart" and duration > 250ms and http.response.status_code >= 500',
            And((SERVICE, SLOW, SERVER_ERROR)),
        ),
        ('service = "cart" or duration > 250ms and not duration > 0.25s', Or((SERVICE, And((SLOW, Not(SLOW)))))),
        ('(service = "cart" or duration > 250ms) and duration > 250ms', And((Or((SERVICE, SLOW)), SLOW))),
        ("not not duration > 250ms", Not(Not(SLOW))),
        ('span."a b" = true', Compare(Attribute("span", "a b"), "=", True)),
        ('resource."k8s.pod" != "x"', Compare(Attribute("resource", "k8s.pod"), "!=", "x")),
        ('retries in (1, -2.5, "three")', In(Attribute("any", "retries"), (1.0, -2.5, "three"))),
        ("http.route exists", Exists(Attribute("any", "http.route"))),
        ('http.route =~ "^/items/"', Compare(Attribute("any", "http.route"), "=~", "^/items/")),
        ("kind = server", Compare(Field("kind"), "=", "server")),
        ('status in (error, "ok")', In(Field("status"), ("error", "ok"))),
        ('x = "\\"\\\\\\u00e9\\n"', Compare(Attribute("any", "x"), "=", '"\\é\n')),
        ('x = "a\r\n\tb"', Compare(Attribute("any", "x"), "=", "a\r\n\tb")),
        ("spans.of.mine = 1", Compare(Attribute("any", "spans.of.mine"), "=", 1.0)),
        ("service.name = 1", Compare(Attribute("any", "service.name"), "=", 1.0)),
        ('span."name" = 1', Compare(Attribute("span", "name"), "=", 1.0)),
        ("duration > 250 ms", SLOW),
        ("duration > 0.25\u00a0s", SLOW),
        ("\ufeffservice\u00a0=\u202f\u201ccart\u201d", SERVICE),
        ("x = \u22121", Compare(Attribute("any", "x"), "=", -1.0)),
        ('x = "\u201ca\u201d\u00a0\u2212"', Compare(Attribute("any", "x"), "=", "\u201ca\u201d\u00a0\u2212")),
        (
            "Duration > 250ms",
            Or(
                (
                    Compare(Attribute("any", "Duration"), ">", "250ms"),
                    And((Not(Exists(Attribute("any", "Duration"))), SLOW)),
                )
            ),
        ),
        ("status = Error", Compare(Field("status"), "=", "error")),
        ('Status = "paid"', Compare(Attribute("any", "Status"), "=", "paid")),
        ("Service exists", Exists(Attribute("any", "Service"))),
        (
            'Service = "cart"',
            Or(
                (
                    Compare(Attribute("any", "Service"), "=", "cart"),
                    And((Not(Exists(Attribute("any", "Service"))), SERVICE)),
                )
            ),
        ),
        ("service=cart", SERVICE),
        ("service == 'cart'", SERVICE),
        ("service = \u2018cart\u2019 && duration>250ms", And((SERVICE, SLOW))),
        ("service=cart Or !(x Exists) || -service=cart", Or((SERVICE, Not(PRESENT), Not(SERVICE)))),
        ("service = 7", Compare(Field("service"), "=", "7")),
        ("service Not In [cart, 'a b']", Not(In(Field("service"), ("cart", "a b")))),
        ("x <> /items/{id}", Compare(Attribute("any", "x"), "!=", "/items/{id}")),
        ("x = 5ms", Compare(Attribute("any", "x"), "=", "5ms")),
        ("x = a.*", Compare(Attribute("any", "x"), "=~", r"^a\..*$")),
        (r"x =~ '\d it\'s'", Compare(Attribute("any", "x"), "=~", r"\d it's")),
        ("x.y is null", Not(Exists(Attribute("any", "x.y")))),
        ("NOT duration > 250ms OR duration > 250ms AND x EXISTS", Or((Not(SLOW), And((SLOW, PRESENT))))),
    ],
)
def test_parses_filters(text, node):
    assert parse(text) == node


@pytest.mark.parametrize(
    ("text", "position", "expected"),
    [
        ("", 0, "a field"),
        ("service", 7, "="),
        ("service =", 9, "a string in double quotes"),
        ('service > "a"', 8, "="),
        ("duration > 250", 11, "a duration such as 250ms"),
        ("duration exists", 9, "="),
        ("kind = rpc", 7, "server"),
        ('trace_id = "abc"', 11, "a trace id of 32 hexadecimal digits in double quotes"),
        ("x > 5kB", 4, "a number"),
        ("x < true", 4, "a number"),
        ("x =~ )", 5, "a regular expression (RE2) in double quotes"),
        ("x = 1 z = 2", 6, "and"),
        ("x = 1 and", 9, "a field"),
        ("(x = 1", 6, ")"),
        ("x in ()", 6, "a number"),
        ("x in (1, 2", 10, ")"),
        ("x = 1)", 5, "the end"),
        ("x = 'a", 4, "a value or word in matching quotes"),
        ('x = "a', 4, "a closing double quote"),
        ('span."a = 1', 5, "a closing double quote"),
        ("duration > 99999999999d", 11, "a duration of at most 292 years"),
        ("And = 1", 0, "a field"),
        ('x = "\\q"', 4, "a string with valid JSON escapes"),
        ('x = "\\ud800"', 4, "a string with valid JSON escapes"),
        ("x = 1e999", 4, "a number of at most 1.7e308"),
        ("Duration", 8, "="),
        ("x ! 1", 2, "!="),
    ],
)
def test_error_names_position_and_expected_tokens(text, position, expected):
    with pytest.raises(FilterError) as error:
        parse(text)

    assert error.value.position == position
    assert expected in error.value.expected
    assert f"at position {position}" in str(error.value)


@pytest.mark.parametrize(
    ("text", "position", "limit"),
    [
        ("(" * 50 + "x = 1", 40, "40 nested levels of brackets, negations and conditions"),
        ("x" * 9000, 8192, "8,192 characters"),
    ],
    ids=["nesting", "length"],
)
def test_error_names_position_and_exceeded_limit(text, position, limit):
    with pytest.raises(FilterTooLarge) as error:
        parse(text)

    assert str(error.value) == f"at position {position}: a query can have at most {limit}"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("x = 1 z = 2", "at position 6: found z, expected 'and', 'or' or the end"),
        ("(x = 1", "at position 6: found the end, expected ')'"),
        ('x = "a', "at position 4: found an unterminated string, expected a closing double quote"),
        ("$long_variable or y", "at position 0: found '$long_variable', expected a name, a value or an operator"),
        (
            'name = "x"',
            "at position 0: found name, expected a field or an attribute with its key in quotes "
            '(write operation for the field, or span."name" for the attribute)',
        ),
        (
            'span.http.route = "/"',
            "at position 0: found span.http.route, expected a field or an attribute with its key in quotes "
            '(write span."http.route")',
        ),
    ],
)
def test_error_message(text, message):
    with pytest.raises(FilterError) as error:
        parse(text)

    assert str(error.value) == message


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ('name = "GET /"', "write operation"),
        ('resource.service.name = "web"', "write service"),
        ('resource.k8s.pod.name = "a"', 'write resource."k8s.pod.name"'),
        ('span:name = "a"', "write operation"),
        ('root_service = "web"', "kind = root"),
        ("traceDuration > 1s", "min_duration"),
        ('{ x = "a" }', "without braces"),
        ('.x = "a"', "without its leading dot"),
    ],
)
def test_error_translates_words_of_other_languages(text, advice):
    with pytest.raises(FilterError) as error:
        parse(text)

    assert advice in str(error.value)


@pytest.mark.slow
@given(
    st.text(alphabet='ab=~!<>()",. 0159ms\\andornotin', max_size=40)
    | st.lists(PIECES, max_size=12).map("".join)
    | st.text(max_size=30)
)
def test_any_text_has_a_syntax_tree_or_an_error_with_a_position(text):
    for error in (error_of(text, parser) for parser in (parse, parse_traces, partial(parse_search, subject=LOG))):
        assert error is None or (0 <= error.position <= len(text) and error.expected)


def error_of(text, parser):
    try:
        parser(text)
    except FilterError as error:
        return error
    return None


@pytest.mark.parametrize("text", ["not healthz", "a -b", "-service:cart", "alice*", "*", "user:a*", "token=abc"])
def test_exact_filter_refuses_what_could_be_text(text):
    with pytest.raises(FilterError, match="a string in double quotes"):
        parse_search(text, LOG, is_exact=True)


@pytest.mark.parametrize("text", ["not user exists", "not n in (1, 2)", 'not user in ("a") or n > 1'])
def test_leading_negation_of_a_condition_is_no_plain_text(text):
    assert parse_search(text, LOG) == parse(text, LOG)
    assert parse_traces(text) == parse(text)


def test_exact_filter_compares_whole_values():
    assert parse_search('user:"a b"', is_exact=True) == parse('user = "a b"')
    assert parse_search("body:alice", LOG, is_exact=True) == Compare(Field("body"), "=", "alice")


def test_text_without_closing_quote_is_straightened_in_linear_time():
    text = '"a\u00a0b' + '\\"' * 4000

    assert straighten(text) == text


def test_fields_of_spans_are_attributes_of_series():
    assert parse('service = "web" and status in ("ok", 5) and duration > 3', SERIES) == And(
        (
            Compare(Field("service"), "=", "web"),
            In(Attribute("any", "status"), ("ok", 5.0)),
            Compare(Attribute("any", "duration"), ">", 3.0),
        )
    )


def test_attributes_of_series_have_scopes():
    assert parse('point."a b" = 1', SERIES) == Compare(Attribute("point", "a b"), "=", 1.0)
    assert parse('resource."a b" = 1', SERIES) == Compare(Attribute("resource", "a b"), "=", 1.0)


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ('span."x" = 1', 'expected point."…" or resource."…"'),
        ("span.x = 1", 'write point."x"'),
        ("resource.host.name exists", 'write resource."host.name"'),
        ('resource.service.name = "web"', "write service"),
    ],
)
def test_error_translates_names_of_spans_to_those_of_series(text, advice):
    with pytest.raises(FilterError) as error:
        parse(text, SERIES)

    assert advice in str(error.value)


def test_spans_have_no_attributes_of_points():
    with pytest.raises(FilterError, match=r'found point."x", expected span\."…" or resource\."…"'):
        parse('point."x" = 1')


def test_parses_lists_of_names():
    text = 'service, status,resource.host.name, resource."a,b", point.x, http.route'

    assert parse_names(text, SERIES) == [
        Field("service"),
        Attribute("any", "status"),
        Attribute("resource", "host.name"),
        Attribute("resource", "a,b"),
        Attribute("point", "x"),
        Attribute("any", "http.route"),
    ]


@pytest.mark.parametrize("text", ["", "a,", ",a", "a b", "a = 1", "and", 'span."x"'])
def test_rejects_malformed_lists_of_names(text):
    with pytest.raises(FilterError):
        parse_names(text, SERIES)
