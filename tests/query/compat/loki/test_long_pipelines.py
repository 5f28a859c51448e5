"""Pipelines whose SQL would be too long if each stage repeated the line or the labels that it reads."""

import json
from unittest.mock import Mock

import pytest
from spanhouse_query.compat.loki import queries
from spanhouse_query.compat.loki.logql import Grammar
from spanhouse_query.compat.loki.pipeline import Pipeline
from spanhouse_query.compat.loki.stored_labels import StoredKeys
from spanhouse_query.filters.compile import Condition
from spanhouse_storage import QueryLimits

from tests.query.compat.loki.client import Loki
from tests.query.service import running_service

pytestmark = pytest.mark.slow

SELECTOR = '{job="shop"} '


def packed(**changes):
    members = {f"a{number}": 5 for number in range(100)} | changes
    return json.dumps({"pod": "p1", "_entry": json.dumps(members)})


def repeat(stage, count):
    return " ".join(stage.replace("#", str(number)) for number in range(count))


@pytest.fixture(scope="module")
def service(tmp_path_factory, open_shared_store):
    """Allow more time, because shards take long to plan these statements, and a late search returns only a part."""
    limits = QueryLimits(seconds=600)
    with open_shared_store(limits=limits) as store, running_service(store, tmp_path_factory.mktemp("query")) as service:
        yield service


@pytest.fixture(scope="module")
def loki(service, shared_tenant):
    loki = Loki(service, shared_tenant)
    loki.store({"packed": [packed(), packed(a9=0, note="x9")]}, {"job": "shop"})
    return loki


@pytest.mark.parametrize(
    ("parsers", "stage", "count"),
    [
        ("", '!= "x#"', 100),
        ("| unpack | json", '!= "x#"', 86),
        ("| unpack | json", '| a# = "5"', 40),
        ("| unpack | json", "| a# > 1", 20),
        ('| json | line_format "{{.log}}" | json', '!~ "x#"', 77),
    ],
)
def test_many_filters_select_and_count_records(loki, parsers, stage, count):
    query = SELECTOR + parsers + repeat(stage, count)
    assert loki.seconds(query) == [0]
    assert loki.vector(f"sum(count_over_time({query} [1m]))") == {"": 1}


@pytest.mark.parametrize(
    ("stages", "count", "line"),
    [
        ('| logfmt | line_format "a={{.b}} b={{.a}}" | keep job', 33, "a=2 b=1"),
        ('| logfmt | line_format "l#={{.b}} b=0"', 49, "l48=2 b=0"),
        ('| logfmt | line_format "a={{.a}} b={{.b}} l#=#"', 49, "a=1 b=2 l48=48"),
        ("| unpack", 99, "a=1 b=2"),
    ],
)
def test_stages_that_each_read_the_line_several_times_have_their_result(service, tenant, stages, count, line):
    loki = Loki(service, tenant)
    loki.store({"web": ["a=1 b=2", "a=3 b=4"]}, {"job": "shop"})
    query = f'{SELECTOR} {repeat(stages, count)} |= "{line}"'

    assert [entry[:2] for entry in loki.entries(query)] == [(0, line)]
    assert loki.vector(f"sum(bytes_over_time({query} [1m]))") == {"": len(line)}


@pytest.mark.parametrize(
    "stages",
    [
        '| logfmt | line_format "{{.a}}{{.b}}"',
        '| json | line_format "{{.a_#}}{{__line__}}"',
        '| regexp "(?P<l#>.)" | l# != "x"',
        '| label_format a="{{.a}}{{.a}}" | a > 1',
        '| json a="a" | drop a="#"',
    ],
)
def test_sql_grows_in_proportion_to_the_stages(stages):
    def measure(count):
        query = Grammar(SELECTOR + repeat(stages, count) + '| a != "" |= "x"').log_query()
        statement = Pipeline(query, Condition("true", {}), StoredKeys()).statement
        return len(statement.resolve(" AND ".join(statement.conditions)))

    assert measure(48) < 2.3 * measure(24)


def test_labels_of_many_parsers_come_from_the_first_that_has_them(service, tenant):
    loki = Loki(service, tenant)
    loki.store({"web": ["a=1"]})
    formats = ("a=2 b=2", '{"b":3,"c":{"d":3}}', 'c_d=4 e=""', "e=5 f=5")
    stages = "| logfmt" + "".join(f"| line_format `{line}` | {'json' if '{' in line else 'logfmt'}" for line in formats)
    query = '{service_name="web"}' + stages + '| line_format "{{.a}}{{.b}}{{.c_d}}{{.e}}{{.f}}{{.g}}"'

    ((_, line, labels),) = loki.entries(query)

    assert line == "".join(labels[name] for name in ("a", "b", "c_d", "e", "f")) == "12355"


def test_equal_range_functions_are_read_once(loki, monkeypatch):
    reads = Mock(wraps=queries.read_log_range)
    monkeypatch.setattr(queries, "read_log_range", reads)
    count = f"count_over_time({SELECTOR} [1m])"

    assert loki.vector(f"sum({' + '.join([count] * 49)}) + sum({count})") == {"": 100}
    assert reads.call_count == 2  # the second one is summed by the store


def test_many_extracted_labels_have_their_values(loki):
    entries = loki.entries(SELECTOR + "| unpack" + repeat('| json z#="a#"', 27))
    assert [(labels["z9"], labels["z26"]) for _, _, labels in entries] == [("5", "5"), ("0", "5")]


def test_template_and_stream_label_work_after_many_filters(loki):
    filters = repeat('!= "x#"', 60) + '| label_format name="{{upper .pod}}" | name = "P1" | job = "shop"'
    assert loki.seconds(SELECTOR + "| unpack | json" + filters) == [0]


@pytest.mark.parametrize(
    ("parser", "stages", "count"),
    [
        ("| json", '| a# > 1 | peer = ip("10.0.0.0/8")', 49),
        ("| logfmt", '| a# > 1 | peer = ip("10.0.0.0/8")', 49),
        ("", '| a# > 1 | peer = ip("10.0.0.0/8")', 50),
        ("| json", '| a# > 1 and peer = ip("10.0.0.0/8")', 50),
        ("| json", '| peer = ip("10.0.0.0/8") or a# > 7', 25),
    ],
)
def test_many_address_filters_keep_records_with_an_earlier_error(service, tenant, parser, stages, count):
    def line(peer, **changes):
        members = {f"a{number}": 5 for number in range(50)} | {"peer": peer} | changes
        pairs = " ".join(f"{name}={value}" for name, value in members.items())
        return pairs if parser == "| logfmt" else json.dumps({"msg": "served"} | members)

    loki = Loki(service, tenant)
    loki.store({"web": [line("10.1.1.1"), line("192.0.2.1"), line("192.0.2.1", a0="x"), line("192.0.2.1", a9="x")]})
    query = f'{{service_name="web"}} {parser} {repeat(stages, count)}'

    assert loki.seconds(query) == [0, 2]
    if parser:
        assert loki.vector(f'sum(count_over_time({query} | __error__="" [1m]))') == {"": 1}


def test_address_filter_does_not_keep_records_whose_error_was_dropped(service, tenant):
    loki = Loki(service, tenant)
    loki.store({"web": ["n=x a=192.0.2.1 b=10.0.0.1", "n=x a=192.0.2.1 b=192.0.2.1"]})
    stages = '| logfmt | n > 1 | a = ip("10.0.0.0/8") | drop __error__ | m > 1 or n != "" | b = ip("10.0.0.0/8")'

    assert loki.seconds(f'{{service_name="web"}} {stages}') == [0]
