"""TraceQL is parsed as Grafana's documentation describes, and unsupported parts are named."""

from __future__ import annotations

from dataclasses import replace

import pytest
from spanhouse_query.filters import FilterError
from spanhouse_query.filters.ast import (
    Aggregate,
    And,
    Attribute,
    Calculation,
    Compare,
    CompareTerms,
    Everything,
    Exists,
    Field,
    HasRelative,
    InGroup,
    InTrace,
    Not,
    Or,
)
from spanhouse_query.filters.traceql import MetricsCalculation, MetricsQuery, SearchQuery, parse
from spanhouse_query.filters.traceql.queries import Metric, Selection, Threshold, Top

ERROR = Compare(Field("sent_status"), "=", "error")
ROUTE = Attribute("span", "http.route")
SERVICE = Attribute("resource", "service.name")


@pytest.mark.parametrize(
    ("text", "node"),
    [
        ("{}", Everything()),
        ("{ status = error }", ERROR),
        ("{ error = span:status }", ERROR),
        ("\ufeff{\u00a0status\u202f= error }", ERROR),
        ("{ duration > 1.5 ms }", Compare(Field("duration"), ">", 1_500_000)),
        ("{ .a = \u201cb\u201d }", Compare(Attribute("any", "a"), "=", "b")),
        ('{ .a = "b" }', Compare(Attribute("any", "a"), "=", "b")),
        ('{ span."with space".x = `a\\b` }', Compare(Attribute("span", "with space.x"), "=", "a\\b")),
        (r'{ span."\u00e9\t\"\\" = 1 }', Compare(Attribute("span", 'é\t"\\'), "=", 1)),
        ("{ span.size > 10 * 1024 + 2 }", Compare(Attribute("span", "size"), ">", 10242)),
        ("{ 5 < span.size }", Compare(Attribute("span", "size"), ">", 5)),
        ("{ span.size > -1 }", Compare(Attribute("span", "size"), ">", -1)),
        ("{ duration < 1e30 }", Compare(Field("duration"), "<", (1 << 63) - 1)),
        ("{ traceDuration > minInt * 2 }", Compare(Field("trace_duration"), ">", 1 - (1 << 63))),
        ("{ duration >= 1m30s }", Compare(Field("duration"), ">=", 90 * 10**9)),
        ('{ name =~ "GET.*" }', Compare(Field("operation"), "=~", "^(?:GET.*)$")),
        ("{ duration > 2 * 3 ^ 2 ^ 0 }", Compare(Field("duration"), ">", 6)),
        ("{ duration > 2 ^ 3 ^ 2 }", Compare(Field("duration"), ">", 512)),
        ("{ span.size > -2 ^ 2 }", Compare(Attribute("span", "size"), ">", -4)),
        ("{ span.size > 2 ^ -1 }", Compare(Attribute("span", "size"), ">", 0.5)),
        ('{ trace:id = "1F" }', Compare(Field("trace_id"), "=", "1f".zfill(32))),
        ("{ span.x != nil }", Exists(Attribute("span", "x"))),
        ("{ resource.x = nil }", Not(Exists(Attribute("resource", "x")))),
        ("{ span.a != resource.b }", CompareTerms(Attribute("span", "a"), "!=", Attribute("resource", "b"))),
        (
            "{ 2 * span.a + 1ms < duration }",
            CompareTerms(Calculation("+", Calculation("*", 2.0, Attribute("span", "a")), 1e6), "<", Field("duration")),
        ),
        ("{ -span.a < 5 }", CompareTerms(Calculation("-", 0.0, Attribute("span", "a")), "<", 5.0)),
        ("{ parent.a = 5 }", HasRelative("parent", Compare(Attribute("any", "a"), "=", 5))),
        ("{ parent.resource.a = nil }", HasRelative("parent", Not(Exists(Attribute("resource", "a"))))),
        ("{ parent.span.hit }", HasRelative("parent", Compare(Attribute("span", "hit"), "=", True))),
        ("{ span.hit || status = error }", Or((Compare(Attribute("span", "hit"), "=", True), ERROR))),
        ("{ !(status = error) }", Not(ERROR)),
        ("{ nestedSetParent<0 && true }", And((Compare(Field("parent_id"), "=", "0" * 16), Everything()))),
        ("{} || {}", Or((Everything(), Everything()))),
        ("{} && {status=error}", And((Or((Everything(), ERROR)), InTrace(Everything()), InTrace(ERROR)))),
        (
            "{} && {status=error} && {}",
            And(
                (
                    Or((Everything(), ERROR, Everything())),
                    InTrace(Everything()),
                    InTrace(ERROR),
                    InTrace(Everything()),
                )
            ),
        ),
        ("{} >> {status=error}", And((ERROR, HasRelative("ancestor", Everything())))),
        ("{status=error} !< {}", And((Everything(), Not(HasRelative("child", ERROR))))),
        (
            "{status=error} &> {}",
            Or((And((Everything(), HasRelative("parent", ERROR))), And((ERROR, HasRelative("child", Everything()))))),
        ),
        ("{status=error} | count() > 2", InGroup(ERROR, (), Aggregate("count"), ">", 2)),
        (
            "avg(duration) > 20ms",
            InGroup(Everything(), (), Aggregate("avg", Field("duration")), ">", 2 * 10**7),
        ),
        (
            "{status=error} | by(resource.service.name) | count() > 1",
            InGroup(ERROR, (SERVICE,), Aggregate("count"), ">", 1),
        ),
        ("{} with (most_recent=true)", Everything()),
    ],
)
def test_parses_selected_spans(text, node):
    assert parse(text).spans == node


@pytest.mark.parametrize(
    ("string", "text"),
    [
        (r'"\x1b\033\a\v"', "\x1b\x1b\a\v"),
        (r'"\xc3\xa9 \303\251 \u00e9 \U0001f600"', "é é é 😀"),
        (r'"\x22\x5cn"', '"\\n'),
        (r'"\\x41\\a"', r"\x41\a"),
        (r'"\/\ud83d\ude00"', "/😀"),
        (r"`\x41`", r"\x41"),
    ],
)
def test_strings_have_escapes_of_go_and_json(string, text):
    assert parse(f"{{ name = {string} }}").spans == Compare(Field("operation"), "=", text)


def test_and_and_or_have_the_same_precedence():
    query = parse("{ true || true && status = error }")

    assert query.spans == And((Or((Everything(), Everything())), ERROR))


def test_number_of_groups_in_parentheses_is_not_limited():
    query = parse("{" + "||".join(["(true && true)"] * 101) + "}")

    assert isinstance(query.spans, Or)


def test_parses_values_to_show():
    assert parse("{} | by(name) | select(span.http.route, nestedSetLeft, status)") == SearchQuery(
        Everything(), (Field("operation"),), (ROUTE, Field("sent_status")), ("nestedSetLeft",)
    )


@pytest.mark.parametrize(
    ("condition", "node"),
    [
        ("duration < 1000000000.1", Compare(Field("duration"), "<=", 1_000_000_000)),
        ("duration <= 2.5", Compare(Field("duration"), "<=", 2)),
        ("duration > 2.5", Compare(Field("duration"), ">", 2)),
        ("2.5 <= span:childCount", Compare(Field("children"), ">", 2)),
        ("event:timeSinceStart > -2.5", Compare(Field("event_offset"), ">", -3)),
        ("duration = 2.5", Not(Everything())),
        ("duration != 2.5", Everything()),
        ("1 + 1 = 2", Everything()),
        ("1 < 1h", Everything()),
        ('"a" != "a"', Not(Everything())),
        ("nil = nil", Not(Everything())),
        ("duration = 2.0", Compare(Field("duration"), "=", 2)),
    ],
)
def test_compares_fractions_and_constants(condition, node):
    assert parse(f"{{ {condition} }}") == SearchQuery(node)


@pytest.mark.parametrize(
    ("text", "metric", "stages"),
    [
        ("rate()", Metric("rate"), ()),
        ("rate() by (resource.service.name, name)", Metric("rate", by=(SERVICE, Field("operation"))), ()),
        ("max_over_time(duration)", Metric("max_over_time", Field("duration")), ()),
        (
            "quantile_over_time(duration, .99, 0.5) by (span.http.route)",
            Metric("quantile_over_time", Field("duration"), (0.99, 0.5), (ROUTE,)),
            (),
        ),
        ("rate() | topk(10)", Metric("rate"), (Top(10, greatest=True),)),
        ("rate() | bottomk(1) > 0.5", Metric("rate"), (Top(1, greatest=False), Threshold(">", 0.5))),
        ("compare({status=error})", Metric("compare", selection=Selection(ERROR)), ()),
        ("compare({status=error}, 5, 10, 20)", Metric("compare", selection=Selection(ERROR, 5, (10, 20))), ()),
        ("rate()  with(sample=true)", Metric("rate"), ()),
    ],
)
def test_parses_metrics(text, metric, stages):
    assert parse(f"{{}} | {text}") == MetricsQuery(Everything(), metric, stages)


RATE = MetricsQuery(Everything(), Metric("rate"))
PLUS_TWO = MetricsCalculation("+", RATE, 2)
BOTH = And((Or((Everything(), Everything())), InTrace(Everything()), InTrace(Everything())))


@pytest.mark.parametrize(
    ("text", "query"),
    [
        ("({} | rate())", RATE),
        ("({} | rate()) > 1 / 2", replace(RATE, stages=(Threshold(">", 0),))),
        ("({} | rate()) / ({} | rate())", MetricsCalculation("/", RATE, RATE)),
        ("1 + 2 * 3 - ({} | rate())", MetricsCalculation("-", 7, RATE)),
        ("100 * ({} | rate()) / -2.5", MetricsCalculation("/", MetricsCalculation("*", 100, RATE), -2.5)),
        ("1 - (({} | rate()) + 2) * 3", MetricsCalculation("-", 1, MetricsCalculation("*", PLUS_TWO, 3))),
        ("({} | rate()) + 2 > 5 | topk(1)", replace(PLUS_TWO, stages=(Threshold(">", 5), Top(1, greatest=True)))),
        ("(({} && {}) | rate()) + 2", MetricsCalculation("+", replace(RATE, spans=BOTH), 2)),
    ],
)
def test_parses_arithmetic_between_metrics(text, query):
    assert parse(text) == query


@pytest.mark.parametrize(
    ("text", "position", "words"),
    [
        ("", 0, "the end"),
        ("{ status = error", 16, "the end"),
        ("{ status = 5 }", 9, "unset, ok, error"),
        ("{ status > error }", 9, "'!='"),
        ("{ duration > error }", 11, "250ms"),
        ('{ trace:id = "xyz" }', 11, "hexadecimal"),
        ("{ # }", 2, "a name"),
        ("{ .a = 'b' }", 7, "double quotes"),
        (r'{ .a =~ "\$1" }', 8, r"write \\ for a backslash"),
        (r'{ .a = "\xff" }', 7, "Go escapes"),
        (r'{ .a = "\U00110000" }', 7, "Go escapes"),
        (r'{ parent.span.a."\q" = 1 }', 16, "Go escapes"),
        ("{ Status = error }", 2, "write status"),
        ("{ status = Error }", 11, "write error"),
        ("{ RootName = `a` }", 2, "write rootName"),
        ("{ 5 }", 2, "a condition"),
        ("{} | sum(name", 13, ")"),
        ("{} | topk(5)", 5, "rate"),
        ("{} {}", 3, "the end"),
        ("{ span.a =~ span.b }", 9, "=~ with unsupported operands"),
        ('{ "a" =~ "a" }', 6, "=~ with unsupported operands"),
        ('{ 1 = "a" }', 4, "values of the same type"),
        ("{ span.a = event.b }", 9, "= with event.b"),
        ("{ span.a > traceDuration }", 9, "> with traceDuration"),
        ('{ span.a + "b" = 2 }', 9, "+ with a value that is not a number"),
        ("{ span.a" + " + span.a" * 60 + " = 2 }", 459, "at most 50 calculations"),
        ("{ 1 = parent.span.a }", 6, "parent.span.a here"),
        ("{ parent.a = span.b }", 2, "parent.a compared with a field"),
        ("{ nestedSetLeft = 1 }", 2, "nestedSetLeft"),
        ("{} | ({} > {})", 5, "( after |"),
        ("{} | by(traceDuration)", 8, "traceDuration here"),
        ("{} " + "&>> {} " * 20, 45, "at most 100 conditions"),
        (">>".join(["{}"] * 10), 34, "at most 8 relations"),
        ("{ " + "(" * 50, 41, "levels"),
        ("(" * 50, 40, "levels"),
        ("{}" + "|{}" * 50, 63, "at most 20 stages"),
        ("{}|rate()" + "|topk(1)" * 50, 162, "at most 20 stages"),
        ("{ span.size > 1e999 }", 14, "1.7e308"),
        ("{ span.size > 1e308 * 10 }", 20, "a finite result"),
        ("{ duration > 9999999h }", 13, "292 years"),
        ("{} | by(" + "name," * 60, 258, "at most 50 items"),
        ("{} | select(" + "name," * 60, 262, "at most 50 items"),
        ("{} | compare({}, 1001)", 17, "from 1 to 1000"),
        ("({} | rate()) * 10s", 16, "durations are not supported"),
        (f"{'9' * 300} * {'9' * 300} * ({{}} | rate())", 301, "a finite result"),
        ("1 / 0 * ({} | rate())", 2, "a divisor other than 0"),
        ("({} | rate()) % 10", 14, "'+', '-', '*'"),
        ("({} | rate()) + ({} | compare({}))", 17, "other than compare()"),
        (" + ".join(["({} | rate())"] * 11), 161, "at most 10 metrics"),
        ("({} | rate())" + "+1" * 200, 213, "at most 100 calculations"),
        ("{} | compare({}) | topk(1)", 17, "nothing can follow compare()"),
        ("{} | compare({}) > 10", 17, "nothing can follow compare()"),
        ("coalesce() | { true }", 0, "needs a by() before it"),
        ("{ span:status = nil }", 14, "every span has a status"),
        ("{ nil = duration }", 6, "every span has a duration"),
        ("{ .a" + "&&.a||.a" * 60 + " }", 408, "at most 100 changes"),
        ("{} | quantile_over_time(duration" + ",.5" * 30 + ")", 93, "at most 20 items"),
    ],
)
def test_error_names_position_and_cause(text, position, words):
    with pytest.raises(FilterError) as error:
        parse(text)

    assert words in str(error.value)
    assert error.value.position == position
