"""Pipelines whose SQL would be too long if each stage repeated the line or the labels that it reads."""

import json

import pytest

from tests.query.compat.loki.client import Loki

pytestmark = pytest.mark.slow

SELECTOR = '{job="shop"} '


def packed(**changes):
    members = {f"a{number}": 5 for number in range(100)} | changes
    return json.dumps({"pod": "p1", "_entry": json.dumps(members)})


def repeat(stage, count):
    return " ".join(stage.replace("#", str(number)) for number in range(count))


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


def test_many_extracted_labels_have_their_values(loki):
    entries = loki.entries(SELECTOR + "| unpack" + repeat('| json z#="a#"', 27))
    assert [(labels["z9"], labels["z26"]) for _, _, labels in entries] == [("5", "5"), ("0", "5")]


def test_template_and_stream_label_work_after_many_filters(loki):
    filters = repeat('!= "x#"', 60) + '| label_format name="{{upper .pod}}" | name = "P1" | job = "shop"'
    assert loki.seconds(SELECTOR + "| unpack | json" + filters) == [0]
