import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_runtime.durations import parse_duration_s
from spanhouse_runtime.units import format_duration_s, format_size, parse_size


@pytest.mark.parametrize(
    ("text", "size"),
    [
        ("10MiB", 10 << 20),
        ("1GB", 10**9),
        ("1gb", 10**9),
        ("1.5KiB", 1536),
        ("64 KiB", 64 << 10),
        ("1048576", 1 << 20),
        ("15Gi", 15 << 30),
        ("7B", 7),
        ("0", 0),
    ],
)
def test_size_accepts_binary_and_decimal_units(text, size):
    assert parse_size(text) == size


@pytest.mark.parametrize(
    "text", ["", "MiB", "-1MiB", "1 potato", "1.5B", "1e3", "0x10", "1MiB1", "1ib", "\N{ARABIC-INDIC DIGIT ONE}"]
)
def test_invalid_sizes_are_rejected(text):
    with pytest.raises(ValueError, match="not a"):
        parse_size(text)


@pytest.mark.parametrize(
    ("size", "text"), [(10 << 20, "10MiB"), (10**9, "1GB"), (1536, "1536B"), (0, "0B"), (1 << 40, "1TiB")]
)
def test_size_is_formatted_in_the_largest_exact_unit(size, text):
    assert format_size(size) == text


@pytest.mark.parametrize(("seconds", "text"), [(10, "10s"), (0.5, "500ms"), (90, "90s"), (3600, "1h"), (0, "0s")])
def test_duration_is_formatted_in_the_largest_exact_unit(seconds, text):
    assert format_duration_s(seconds) == text


@given(st.integers(0, 1 << 50))
def test_formatted_size_can_be_parsed(size):
    assert parse_size(format_size(size)) == size


@given(st.integers(0, 10**15))
def test_formatted_duration_can_be_parsed(nanoseconds):
    assert parse_duration_s(format_duration_s(nanoseconds / 1e9)) == pytest.approx(nanoseconds / 1e9)
