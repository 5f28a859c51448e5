"""The keys that queries expect ingest to move, compared with those of the native module."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from spanhouse_query.filters.log_keys import ID_KEYS, LEVEL_KEYS, MESSAGE_KEYS, STACK_KEYS

SOURCE = "".join(path.read_text() for path in (Path(__file__).parents[3] / "native/src/logs").glob("*.rs"))


@pytest.mark.parametrize(
    ("keys", "constant"),
    [
        (MESSAGE_KEYS, "MESSAGE_KEYS"),
        ({*LEVEL_KEYS} - {"PRIORITY"}, "LEVEL_KEYS"),  # the journal's number has its own rule
        (ID_KEYS["trace_id"], "TRACE_KEYS"),
        (ID_KEYS["span_id"], "SPAN_KEYS"),
        (STACK_KEYS, "STACK_KEYS"),
    ],
)
def test_keys_are_those_of_the_module(keys, constant):
    (listed,) = re.findall(f"const {constant}: (.*?);", SOURCE, re.DOTALL)

    assert set(keys) == set(re.findall('"(.*?)"', listed))
