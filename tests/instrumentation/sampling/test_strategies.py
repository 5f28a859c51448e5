import contextlib
import math

import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_instrumentation.sampling.strategies import Strategies, Strategy, parse_strategies

HALF = {"probabilisticSampling": {"samplingRate": 0.5}}
NAMES = ("strategyType", "probabilisticSampling", "samplingRate", "operationSampling", "perOperationStrategies")
JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.sampled_from(["RATE_LIMITING", "x"]),
    lambda inner: st.lists(inner) | st.dictionaries(st.sampled_from(NAMES), inner),
    max_leaves=6,
)


@pytest.mark.parametrize(
    ("response", "strategies"),
    [
        ({"strategyType": "PROBABILISTIC", **HALF}, Strategies(Strategy(0.5))),
        ({"strategyType": "PROBABILISTIC", "probabilisticSampling": {}}, Strategies(Strategy(0.0))),
        (
            {"strategyType": "RATE_LIMITING", "rateLimitingSampling": {"maxTracesPerSecond": 7}},
            Strategies(Strategy(max_rate=7), is_shared=True),
        ),
        (
            {"strategyType": 1, "rateLimitingSampling": {"maxTracesPerSecond": 7}},
            Strategies(Strategy(max_rate=7), is_shared=True),
        ),
        (
            {
                **HALF,
                "operationSampling": {
                    "defaultSamplingProbability": 0.1,
                    "defaultLowerBoundTracesPerSecond": 1,
                    "perOperationStrategies": [{"operation": "GET /a", **HALF}],
                },
            },
            Strategies(Strategy(0.1, min_rate=1), {"GET /a": Strategy(0.5, min_rate=1)}),
        ),
        (
            {"operationSampling": {"defaultSamplingProbability": 1, "defaultUpperBoundTracesPerSecond": 5}},
            Strategies(Strategy(max_rate=5)),
        ),
    ],
)
def test_responses_are_parsed(response, strategies):
    assert parse_strategies(response) == strategies


@pytest.mark.parametrize(
    ("response", "problem"),
    [
        ([], "not a JSON object"),
        ({}, "probabilisticSampling is missing"),
        ({"probabilisticSampling": {"samplingRate": 2}}, "samplingRate is 2, not a number from 0 to 1"),
        ({"operationSampling": {"perOperationStrategies": 5}}, "perOperationStrategies is not a list"),
    ],
)
def test_invalid_responses_raise_value_error(response, problem):
    with pytest.raises(ValueError, match=problem):
        parse_strategies(response)


@pytest.mark.slow
@given(JSON)
def test_any_json_is_parsed_or_raises_value_error(response):
    with contextlib.suppress(ValueError):
        assert 0 <= parse_strategies(response).default.probability_at(1.0) <= 1


@pytest.mark.slow
@given(st.floats(0, 1), *[st.floats(0.01, 100)] * 3)
def test_rates_limit_probability(probability, min_rate, max_rate, rate):
    sampled_rate = Strategy(probability, min_rate, max_rate).probability_at(rate) * rate
    assert sampled_rate <= min(max_rate, rate) * 1.000001
    assert sampled_rate >= min(max_rate, rate, max(min_rate, probability * rate)) * 0.999999
    assert Strategy(probability, 0.0, math.inf).probability_at(rate) == probability
