"""Attributes whose keys look like names of another span of the trace."""

import pytest
from spanhouse_query.filters import FilterError, parse_search
from spanhouse_query.filters.grammar import read_search


@pytest.mark.parametrize(
    ("key", "condition"),
    [("trace.status", '= "sampled"'), ("trace.status", "exists"), ("root.kind", "in (dir)"), ("root.duration", "> 5")],
)
def test_condition_that_does_not_fit_the_field_is_one_on_the_whole_key(key, condition):
    search = read_search(f"{key} {condition}")

    assert repr(search.node) == repr(parse_search(f"other.key {condition}")).replace("other.key", key)
    assert [reading.message.partition(",")[0] for reading in search.readings] == [f"{key} was read as an attribute"]


def test_condition_that_fits_neither_is_an_error():
    with pytest.raises(FilterError):
        parse_search("root.status in (")
