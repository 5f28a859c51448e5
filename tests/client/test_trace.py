from __future__ import annotations

import pytest
from spanhouse_client import Trace

ROWS = [
    ("1", "", "web: GET /"),
    ("2", "1", "web: GET"),
    ("3", "2", "cart: GET /cart"),
    ("4", "3", "cart: SELECT"),
    ("5", "3", "cart: SELECT"),
    ("6", "lost", "mail: send"),
]


def make_trace():
    titles = [title.split(": ") for _, _, title in ROWS]
    columns = {
        "id": [id_ for id_, _, _ in ROWS],
        "parent": [parent for _, parent, _ in ROWS],
        "service": [service for service, _ in titles],
        "name": [name for _, name in titles],
        **dict.fromkeys(("kind", "status", "duration_ns"), [0] * len(ROWS)),
        "start": [str(start) for start in range(len(ROWS))],
    }
    return Trace.of("01" * 16, columns)


def test_shape_has_orphan_spans_at_the_top():
    assert make_trace().shape.splitlines() == [
        "web: GET /",
        "  web: GET",
        "    cart: GET /cart",
        "      cart: SELECT",
        "      cart: SELECT",
        "mail: send",
    ]


def chain(length, *, name="walk"):
    columns = {
        "id": [str(number) for number in range(length)],
        "parent": [str(number - 1) if number else "" for number in range(length)],
        "service": ["files"] * length,
        "name": [name] * length,
        **dict.fromkeys(("kind", "status", "duration_ns", "start"), [0] * length),
    }
    return Trace.of("01" * 16, columns)


@pytest.mark.slow
def test_long_recursion_has_its_own_shape_but_no_longer_one():
    long = chain(1100)

    assert long.has_shape(long.shape)
    assert not long.has_shape(chain(1101).shape)


def test_line_breaks_in_names_are_collapsed():
    query = chain(1, name="SELECT 1\n  FROM x")

    assert query.shape == "files: SELECT 1 FROM x"
    assert query.has_shape(query.shape)


def test_cyclic_parents_are_cut():
    columns = {
        "id": ["1", "2", "3", "4", "5"],
        "parent": ["1", "4", "2", "3", "4"],
        "service": ["web"] * 5,
        "name": ["a", "b", "c", "d", "e"],
        **dict.fromkeys(("kind", "status", "duration_ns", "start"), [0] * 5),
    }
    assert Trace.of("01" * 16, columns).shape.splitlines() == [
        "web: a",
        "web: b",
        "  web: c",
        "    web: d",
        "      web: e",
    ]


@pytest.mark.parametrize(
    ("shape", "expected"),
    [
        ("web: GET /", True),
        ("web: GET /\n  cart: SELECT", True),
        ("cart: GET /cart\n  cart: SELECT\n  cart: SELECT", True),
        ("cart: GET /cart\n  cart: SELECT\n  cart: SELECT\n  cart: SELECT", False),
        ("\n    mail: send\n    web: GET /\n      web: GET\n", True),
        ("cart: GET /cart\n  web: GET", False),
        ("web: GET /\n  mail: send", False),
        ("", True),
        ("web: GET /\n  exactly 2 x cart: SELECT", True),
        ("web: GET /\n  exactly 1 x cart: SELECT", False),
        ("web: GET /\n  exactly 3 x cart: SELECT", False),
        ("at most 2 x cart: SELECT", True),
        ("at most 1 x cart: SELECT", False),
        ("web: GET /\n  at most 0 x mail: send", True),
        ("web: GET /\n  exactly 0 x cart: SELECT", False),
        ("exactly 1 x cart: GET /cart\n  web: GET", False),
    ],
)
def test_shape_may_omit_spans(shape, expected):
    assert make_trace().has_shape(shape) is expected
