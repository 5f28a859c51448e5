from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_query.store_access.time_range import TimeRange, parse_instant

NOW = 1_700_000_000_123_456_789


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("now", NOW),
        ("now-15m", NOW - 900 * 10**9),
        ("now+1s", NOW + 10**9),
        ("1700000000", 1_700_000_000 * 10**9),
        ("1700000000.5", 1_700_000_000_500_000_000),
        ("1700000000123", 1_700_000_000_123_000_000),
        ("1700000000123456", 1_700_000_000_123_456_000),
        ("1700000000123456789", NOW),
        ("2023-11-14T22:13:20Z", 1_700_000_000 * 10**9),
        ("2023-11-14t22:13:20.123456789z", NOW),
        ("2023-11-15T00:13:20+02:00", 1_700_000_000 * 10**9),
        ("2023-11-15T00:13:20 02:00", 1_700_000_000 * 10**9),
        ("1970-01-01T00:00:00Z", 0),
        ("0", 0),
    ],
)
def test_instant_is_parsed(text, expected):
    assert parse_instant(text, NOW) == expected


@pytest.mark.parametrize(
    "text",
    [
        "",
        "yesterday",
        "now-",
        "now-5",
        "nowish",
        "-1",
        "2023-11-14",
        "2023-11-14T22:13:20",
        "2023-13-14T22:13:20Z",
        "2023-02-30T00:00:00Z",
        "9223372036854775808",
        "now-9999w",
        "2263-01-01T00:00:00Z",
        "1969-12-31T23:59:59Z",
        "1e9",
        "\u0663",
        "202\u0666-01-01T00:00:00Z",
        "now-\u0663m",
    ],
)
def test_invalid_instant_is_rejected_with_allowed_formats(text):
    with pytest.raises(ValueError, match=r"RFC 3339|not a duration"):
        parse_instant(text, NOW)


@pytest.mark.slow
@given(st.integers(0, 2**62), st.integers(1, 2**61), st.integers(1, 2**60))
def test_aligned_range_is_widened_by_less_than_a_step(start, length, step):
    aligned = TimeRange(start, start + length).align(step)

    assert aligned.start % step == aligned.end % step == 0
    assert 0 <= start - aligned.start < step
    assert 0 <= aligned.end - (start + length) < step


@pytest.mark.parametrize(("now", "seconds"), [(130, 30), (160, 60), (200, 60), (100, 60), (50, 60)])
def test_elapsed_time_ends_now(now, seconds):
    assert TimeRange(100 * 10**9, 160 * 10**9).elapsed(now * 10**9).seconds == seconds
