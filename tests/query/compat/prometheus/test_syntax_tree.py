"""Prometheus' `parse_query`. In tests/system/test_perses.py, a client reads further kinds of nodes."""

import pytest

PATH = "/prometheus/api/v1/parse_query"


def test_call_has_its_signature_and_arguments(service):
    selector = {"type": "matrixSelector", "name": "up", "matchers": [{"type": "=", "name": "__name__", "value": "up"}]}
    selector |= {"anchored": False, "smoothed": False}

    assert service.get(PATH, {"query": "rate(up[5m] @ 1.5)"})["data"] == {
        "type": "call",
        "func": {"name": "rate", "argTypes": ["matrix"], "variadic": 0, "returnType": "vector"},
        "args": [selector | {"range": 300_000, "offset": 0, "timestamp": 1500, "startOrEnd": None}],
    }


@pytest.mark.parametrize(
    ("query", "cardinality"),
    [
        ("a + b", "one-to-one"),
        ("a or b", "many-to-many"),
        ("a * on (x) group_right b", "one-to-many"),
        ("a > bool -(1 + time())", None),
        pytest.param("+".join("a" * 300), "one-to-one", id="deep", marks=pytest.mark.slow),
    ],
)
def test_only_two_vectors_have_a_matching(service, query, cardinality):
    matching = service.get(PATH, {"query": query})["data"]["matching"]

    assert (matching and matching["card"]) == cardinality


@pytest.mark.parametrize("query", ["sum(", '{a="1" or b="2"}'])
def test_expression_without_a_tree_is_refused(service, query):
    response = service.response(PATH, {"query": query})

    assert (response.status_code, response.json()["errorType"]) == (400, "bad_data")
