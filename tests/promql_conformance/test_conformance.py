"""Results of PromQL expressions, compared with those that a real Prometheus returned for the same samples."""

from __future__ import annotations

import re

import pytest

from tests.promql_conformance.expressions import cases
from tests.promql_conformance.record import recorded
from tests.promql_conformance.responses import difference, evaluate

CASES = cases()


@pytest.fixture(scope="module")
def prometheus_results():
    return recorded()


def test_every_expression_has_a_recorded_result(prometheus_results):
    assert len(CASES) >= 600
    assert [case.text for case in CASES] == list(prometheus_results)


def mark_repetitions_as_slow(cases):
    """Yield the cases as parameters. Only those with a function, operator or keyword that is new are not slow."""
    known_tokens = set()
    for case in cases:
        tokens = set(re.findall(r"\b[a-z_0-9]+(?= ?\()|(?<= )(?:[-+*/%^<>=!@]+|[a-z2]+)(?= )|:", case.text))
        yield pytest.param(case, id=case.text, marks=[pytest.mark.slow] if tokens <= known_tokens else [])
        known_tokens |= tokens


@pytest.mark.slow_after(25)
@pytest.mark.parametrize("case", list(mark_repetitions_as_slow(CASES)))
def test_result_equals_that_of_prometheus(case, client, prometheus_results):
    results = evaluate(client, "/prometheus", case.expression)
    for expected, actual in zip(prometheus_results[case.text], results, strict=True):
        assert difference(expected, actual, ordered=case.text.startswith("sort")) is None
