"""All places accept the same durations."""

import json
from pathlib import Path

import pytest
from pydantic import TypeAdapter
from spanhouse_agent.command import values
from spanhouse_instrumentation.settings import DURATION
from spanhouse_query.filters.lexer import FILTER, TRACEQL, tokenize
from spanhouse_query.http_api import parameters
from spanhouse_runtime import config_file
from spanhouse_runtime.durations import parse_duration_ms, parse_duration_ns
from spanhouse_server.configuration.option_types import duration

VECTORS = json.loads((Path(__file__).parents[2] / "docs/reference/duration-vectors.json").read_text("utf-8"))
PARSERS = {
    "option": duration(0, 10**9).parse,
    "file": lambda text: TypeAdapter(config_file.Duration).validate_python(text) / 1e3,
    "API": lambda text: TypeAdapter(parameters.Duration).validate_python(text) / 1e9,
    "instrumentation": DURATION.parse,
}


@pytest.mark.parametrize("place", PARSERS)
def test_all_spellings_are_accepted(place):
    assert {text: PARSERS[place](text) for text in VECTORS["seconds"]} == pytest.approx(VECTORS["seconds"])


@pytest.mark.parametrize("place", PARSERS)
@pytest.mark.parametrize("text", VECTORS["invalid"])
def test_invalid_duration_is_rejected_with_an_example(place, text):
    with pytest.raises(ValueError, match="such as 30s"):
        PARSERS[place](text)


def test_agent_accepts_all_spellings_and_plain_seconds():
    examples = {text: seconds for text, seconds in VECTORS["seconds"].items() if 1 <= seconds <= 3600}
    examples |= {"30": 30, "1.5": 1.5, "5M": 300}
    assert {text: values.interval(text) for text in examples} == pytest.approx(examples)


@pytest.mark.parametrize("dialect", [FILTER, TRACEQL], ids=["filter", "TraceQL"])
def test_each_spelling_is_one_token_of_a_query(dialect):
    for text in VECTORS["seconds"].keys() - {"0", ".5h" if dialect is TRACEQL else ""}:  # .5h is an attribute
        assert [token.kind for token in tokenize(f"duration > {text}", dialect)[2:]] == ["duration", "end"], text


@pytest.mark.parametrize(
    ("text", "message"), [("6M", "minutes or months"), ("1M12h", "minutes or months"), ("293y", "292 years")]
)
def test_ambiguous_or_huge_duration_is_rejected(text, message):
    with pytest.raises(ValueError, match=message):
        parse_duration_ns(text)


def test_nanoseconds_are_exact_and_milliseconds_round_up():
    assert (parse_duration_ns("200y1ns") % 1000, parse_duration_ms("1us")) == (1, 1)
