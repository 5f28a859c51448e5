import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_instrumentation.privacy import actions
from spanhouse_instrumentation.privacy.scrubbing import scrub_text

CARD = "4111 1111 1111 1111"
# Parts of texts that scrubbing recognizes, for random combinations.
FRAGMENTS = (
    *("a@shop.example", "@", CARD, CARD.replace(" ", "-"), "4111111111111111", "378282246310005", "Bearer ", "basic "),
    *("eyJhbGciOiJIUzI1NiJ9.e30.c2ln", "https://", "al:pw@", "user", ":", "/", " ", "-", "4", "41", ".", "[", "]", "é"),
)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("no account for al.b+c@shop.example.", "no account for [mail]."),
        (f"card {CARD} refused", "card [card] refused"),
        (f"2026-01-02 1234 {CARD}, 3782-822463-10005", "2026-01-02 1234 [card], [card]"),
        ("order 4111111111111112 at 1766000000000000000", "order 4111111111111112 at 1766000000000000000"),
        ("Authorization: Bearer abc.def-123==", "Authorization: Bearer [token]"),
        ("basic knowledge, basic arithmetic. basic dXNlcjpwYXNz", "basic knowledge, basic arithmetic. basic [token]"),
        (r'[{"content":"To:\na@shop.example\n4111111111111111"}]', r'[{"content":"To:\n[mail]\n[card]"}]'),
        (r'{"a":"\u53f74111111111111111 j\u00fcrgen@b\u00fccher.example"}', r'{"a":"\u53f7[card] [mail]"}'),
        (r'[ {"a":"\u201cal@shop.example\u201d \u20', r'[ {"a":"\u201c[mail]\u201d \u20'),
        (r'{"a":"{\"b\":\"ü\\n4111111111111111\"}"}', r'{"a":"{\"b\":\"ü\\n[card]\"}"}'),
        (r'{"a":"C:\Users al@shop.example"}', r'{"a":"C:\Users [mail]"}'),
        ("got eyJhbGciOiJIUzI1NiJ9.e30.c2ln", "got [token]"),
        ("sid-eyJhbGciOiJIUzI1NiJ9.e30.c2ln", "[token]"),
        ("postgresql://shop:p:w@db.example/shop", "postgresql://[password]@db.example/shop"),
        ("a@shop.example+b@shop.example..c@shop.example.", "[mail]."),
        ("nothing @ all, 10:30", "nothing @ all, 10:30"),
    ],
)
def test_secrets_in_texts_are_replaced(text, expected):
    assert scrub_text(text) == expected


@pytest.mark.slow
@given(st.lists(st.sampled_from(FRAGMENTS) | st.text(max_size=3), max_size=12).map("".join))
def test_scrubbing_twice_changes_nothing(text):
    assert scrub_text(scrub_text(text)) == scrub_text(text)


@pytest.mark.slow
@pytest.mark.parametrize("unit", ["a", "a.", "eyJ", "eyJ-", "4", "4111 ", "Bearer ", "://a", "a@", "a@b", "a@b."])
def test_scrubbing_takes_linear_time(unit):
    # Quadratic time would take minutes, and exceed the timeout of the test.
    text = unit * (1_000_000 // len(unit))
    assert scrub_text(text + " al@shop.example").endswith("[mail]")


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        (
            "https://al:pw@shop.example:8443/orders/4711/lines?token=abc#x",
            "https://shop.example:8443/orders/{id}/lines",
        ),
        ("/users/0b1e9c1a-0000-4000-8000-1234567890ab?page=2", "/users/{id}"),
        ("/users/al@shop.example/cart;jsessionid=1A2B", "/users/{id}/cart"),
        ("/v1/reset/Zm9vYmFyYmF6cXV4MTIzNDU", "/v1/reset/{id}"),
        ("https://al:p/w@shop.example/x", "https://***/{id}/x"),
        ("http://[2001:db8::1]:80", "http://[2001:db8::1]:80"),
        ("/api/v2/products", "/api/v2/products"),
        ("", ""),
    ],
)
def test_urls_and_paths_are_generalized(url, expected):
    assert actions.url(url) == expected
    assert actions.url(expected) == expected


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("203.0.113.9", "203.0.113.0/24"),
        ("2001:db8:1:2::3", "2001:db8:1::/48"),
        ("::1", "::/48"),
        ("fe80::1%eth0", "fe80::/48"),
        ("::ffff:203.0.113.9", "203.0.113.0/24"),
        ("shop.example", "***"),
        (5, "***"),
    ],
)
def test_addresses_are_reduced_to_networks(address, expected):
    assert actions.ip_prefix(address) == expected


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        *((0, 0), (73_412, 50_000), (-3, -2), (10**30, 10**30), (0.3, 0.2), (1e-6, 1e-6), (np.float64(0.7), 0.5)),
        *((True, True), ("12", "***")),
    ],
)
def test_numbers_are_rounded_to_buckets(value, expected):
    assert actions.bucket(value) == expected


@pytest.mark.slow
@given(st.integers() | st.floats(allow_nan=False))
def test_bucket_is_close_and_stable(value):
    bucket = actions.bucket(value)
    assert (type(bucket), actions.bucket(bucket)) == (type(value), bucket)
    assert abs(bucket) <= abs(value) <= abs(bucket) * 5 / 2


@pytest.mark.slow
@given(st.text(), st.text())
def test_hashes_are_equal_only_for_equal_values_and_keys(first, second):
    hash_value = actions.create_hash(b"k" * 32)
    assert (hash_value(first) == hash_value(second)) is (first == second)
    assert hash_value(first) == actions.create_hash(b"k" * 32)(first) != actions.create_hash(b"l" * 32)(first)
    assert len(hash_value(first)) == 16
    assert set(hash_value(first)) <= set("0123456789abcdef")
