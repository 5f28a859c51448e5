"""The rules by which log records are converted."""

import pytest
from spanhouse_storage import LOGS

from tests.storage.level_examples import LINES
from tests.storage.log_examples import EXAMPLES, IMPLAUSIBLE_TIME, NO_TIME
from tests.support import clock
from tests.support.logs import ERROR, INFO, logs_request, logs_segment, record, store_logs
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

DAY = 86_400 * SECOND
NOW = clock.NOW // (60 * SECOND) * 60 * SECOND
TIMES = [(NOW - 5, NOW - 1), (0, NOW - 1), (0, 0), (DAY, NOW), (NOW + DAY, 0), (NOW - 31 * DAY, NOW)]
SHAPES = [
    ["user 7 opened /a/b in 3 ms", "user 12, opened (/c) in 4 5 ms", "user a@b opened c\\d in 1e3 ms\nat 8"],
    ["user seven opened /a/b in 3 ms"],
    ["x" * 512 + "a", "x" * 512 + "b"],
]


@pytest.fixture(scope="module")
def stored(open_shared_store):
    request = logs_request(
        {
            "examples": [example for example, _ in EXAMPLES.values()],
            "levels": [record(text) for texts in LINES.values() for text in texts],
            "times": [record(at=at, observed_time_unix_nano=observed) for at, observed in TIMES],
            "shapes": [record(body) for group in SHAPES for body in group],
        }
    )
    with open_shared_store() as store:
        store_logs(store, request, tenant="rules", received_at=NOW)
        yield store


def select(store, service, columns):
    return store.rows(f"SELECT {columns} FROM logs WHERE tenant = 'rules' AND service = '{service}' ORDER BY position")


@pytest.fixture(scope="module")
def rows(stored):
    columns = "* REPLACE (lower(hex(trace_id)) AS trace_id, lower(hex(span_id)) AS span_id)"
    return dict(zip(EXAMPLES, select(stored, "examples", columns), strict=True))


@pytest.mark.parametrize("name", EXAMPLES)
def test_record_is_converted(rows, name):
    expected = EXAMPLES[name][1]
    assert {column: rows[name][column] for column in expected} == expected


def test_levels_are_found_only_where_programs_write_them(stored):
    expected = {text: severity for severity, texts in LINES.items() for text in texts}
    assert (
        dict(zip(expected, (row["severity"] for row in select(stored, "levels", "severity")), strict=True)) == expected
    )


def test_time_is_the_own_or_observed_one_or_the_arrival(stored):
    rows = select(stored, "times", f"toUnixTimestamp64Nano(ts) - {NOW} AS offset, clock_offset, marks")
    assert [tuple(row.values()) for row in rows] == [
        (-5, 0, 0),
        (-1, 0, NO_TIME),
        (0, 0, NO_TIME),
        (0, DAY - NOW, IMPLAUSIBLE_TIME),
        (0, DAY, IMPLAUSIBLE_TIME),
        (-31 * DAY, 0, 0),
    ]


def test_shape_ignores_variable_words_and_later_lines(stored):
    shapes = [row["shape"] for row in select(stored, "shapes", "shape")]
    assert [shapes.index(shape) for shape in shapes] == [0, 0, 0, 3, 4, 4]
    assert shapes[0] == stored.rows("SELECT cityHash64('user * opened * in * ms') AS shape")[0]["shape"]


def test_repeated_segment_is_stored_and_counted_once(stored, tmp_path):
    tenant, path = "repeated", tmp_path / "segment"
    first = logs_request({"web": [record("ab", at=NOW, severity=INFO, attributes={"key": [1]})] * 2})
    second = logs_request({"web": [record("abc", at=NOW, severity=ERROR)]})
    path.write_bytes(
        b"".join(logs_segment([each], tenant=tenant, received_at=NOW + n) for n, each in enumerate([first, second]))
    )
    for _ in range(2):
        stored.insert_segment(path, tenant, LOGS)

    def read(columns, table):
        return sorted(
            tuple(row.values()) for row in stored.rows(f"SELECT {columns} FROM {table} WHERE tenant = '{tenant}'")
        )

    arrived = "toUnixTimestamp64Nano(arrived)"
    assert read(f"{arrived}, position, body", "logs") == [(NOW, 0, "ab"), (NOW, 1, "ab"), (NOW, 2, "abc")]
    assert read(f"min({arrived}), sum(records)", "log_arrivals") == [(NOW, 3)]
    assert read("severity, records, bytes", "log_counts_1m") == [(INFO, 2, 2 * len("abkeyCgIYAQ==")), (ERROR, 1, 3)]
    assert read("scope, key, is_nested", "attribute_keys") == [("log", "key", 1)]
    assert read("DISTINCT service", "log_resources") == [("web",)]
    assert read("service", "resources") == []
