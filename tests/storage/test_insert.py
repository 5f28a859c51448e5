import random
import time

import pytest
from spanhouse_storage import DataRefused, EmbeddedConfig, StoreConfig, StoreError, open_store

from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, frame, request, segment, span


def insert(store, directory, data, token="segment"):
    path = directory / f"{token}.frames"
    path.write_bytes(data)
    store.insert_segment(path, token)


def select_row(store, sql):
    (row,) = store.rows(sql)
    return row


@pytest.mark.slow
def test_span_is_stored_with_all_fields(store, tmp_path):
    server_span = span(
        "GET /", kind=SERVER, duration=7 * MILLISECOND, error=True, attributes={"http.route": "/", "n": 3}
    )
    insert(store, tmp_path, segment([request({"web": [server_span]}).SerializeToString()]))
    row = select_row(store, "SELECT *, toUnixTimestamp64Nano(ts) AS start FROM all_spans")
    expected = {
        "tenant": "default",
        "trace_id": server_span.trace_id,
        "span_id": server_span.span_id,
        "parent_span_id": bytes(8),
        "service": "web",
        "name": "GET /",
        "kind": "server",
        "start": server_span.start_time_unix_nano,
        "duration": 7 * MILLISECOND,
        "status": "error",
        "attributes": {"http.route": "/", "n": "3"},
        "attribute_types": "si",
        "clock_offset": 0,
        "marks": 0,
    }
    assert expected == {column: row[column] for column in expected}


@pytest.mark.slow
def test_attribute_values_are_indexed_at_the_insert_and_after_a_merge(store, tmp_path):
    parts = """SELECT count() AS parts, (
            SELECT data_compressed_bytes > 0 FROM system.data_skipping_indices
            WHERE database = currentDatabase() AND table = 'spans_v2' AND name = 'attribute_values') AS indexed
        FROM system.parts WHERE database = currentDatabase() AND table = 'spans_v2' AND active"""
    store.command("SYSTEM STOP MERGES spans_v2")
    for token in ("first", "second"):
        insert(store, tmp_path, segment([request({"web": [span(attributes={"k": token})]}).SerializeToString()]), token)
    assert select_row(store, parts) == {"parts": 2, "indexed": 1}
    store.command("SYSTEM START MERGES spans_v2")
    store.command("OPTIMIZE TABLE spans_v2 FINAL")
    assert select_row(store, parts) == {"parts": 1, "indexed": 1}


@pytest.mark.slow
def test_repeated_token_is_ignored_in_all_tables(store, tmp_path):
    data = segment([request({"web": [span(), span()]}).SerializeToString()])
    for _ in range(3):
        insert(store, tmp_path, data, "same")
    counts = select_row(
        store,
        """SELECT (SELECT count() FROM all_spans) AS spans, (SELECT sum(spans) FROM trace_index) AS indexed,
        (SELECT sum(requests) FROM red_1m) AS red, (SELECT count() FROM resources) AS resources""",
    )
    assert counts == {"spans": 2, "indexed": 2, "red": 2, "resources": 1}


@pytest.mark.slow
def test_same_data_with_other_token_is_inserted_again(store, tmp_path):
    data = segment([request({"web": [span()]}).SerializeToString()])
    insert(store, tmp_path, data, "first")
    insert(store, tmp_path, data, "second")
    assert select_row(store, "SELECT count() AS n FROM all_spans") == {"n": 2}


@pytest.mark.slow
def test_truncated_segment_is_refused_and_stores_nothing(store, tmp_path):
    data = segment([request({"web": [span()]}).SerializeToString()] * 3)
    with pytest.raises(DataRefused):
        insert(store, tmp_path, data[:-4])
    assert select_row(store, "SELECT count() AS n FROM all_spans") == {"n": 0}


@pytest.mark.slow
def test_implausible_start_time_is_replaced_and_can_be_restored(store, tmp_path):
    now = time.time_ns()
    starts = {
        0: 1,
        946_684_800 * SECOND: 1,
        now - 10 * 86400 * SECOND: 0,
        now + 2 * 3600 * SECOND: 1,
        2**64 - 1: 1,
    }
    spans = [span(str(start), start=start, duration=0) for start in starts]
    insert(store, tmp_path, frame(request({"web": spans}).SerializeToString(), received_at=now))
    rows = store.rows(
        """SELECT name, marks, abs(toUnixTimestamp64Nano(ts) - {now}) < 1000 AS arrival,
        toUInt64(toUnixTimestamp64Nano(ts) + clock_offset) AS start FROM all_spans""".replace("{now}", str(now))
    )
    assert {int(row["name"]): (row["marks"], row["arrival"], row["start"]) for row in rows} == {
        start: (mark, mark, start) for start, mark in starts.items()
    }


@pytest.mark.slow
def test_span_that_ends_before_its_start_has_no_duration(store, tmp_path):
    backwards = span()
    backwards.end_time_unix_nano = backwards.start_time_unix_nano - 5
    insert(store, tmp_path, segment([request({"web": [backwards]}).SerializeToString()]))
    assert select_row(store, "SELECT duration, marks FROM all_spans") == {"duration": 0, "marks": 2}


@pytest.mark.slow
def test_spans_with_invalid_ids_are_rejected_and_listed(store, tmp_path):
    valid = span("valid")
    invalid = [span("short", trace_id=b"abc"), span("zero", span_id=bytes(8)), span("long", span_id=b"123456789")]
    body = request({"web": [invalid[0], valid, *invalid[1:]]}).SerializeToString()
    insert(store, tmp_path, frame(body, rejected=3))
    assert select_row(store, "SELECT name FROM all_spans") == {"name": "valid"}
    rejects = store.rows("SELECT name, reason, service FROM rejects ORDER BY name")
    assert [(row["name"], row["reason"], row["service"]) for row in rejects] == [
        ("long", "span_id length", "web"),
        ("short", "trace_id length", "web"),
        ("zero", "span_id zero", "web"),
    ]


@pytest.mark.slow
def test_trace_index_is_independent_of_the_order_of_spans(store, tmp_path):
    start = time.time_ns() - 60 * SECOND
    root = span("GET /", kind=SERVER, start=start, duration=2 * SECOND)
    call = span("call", parent=root, kind=CLIENT, start=start + SECOND // 2, duration=SECOND)
    child = span("work", parent=call, kind=SERVER, start=start + SECOND, duration=3 * SECOND, error=True)
    batches = [{"web": [root]}, {"web": [call]}, {"cart": [child]}]
    random.Random(7).shuffle(batches)
    for index, batch in enumerate(batches):
        insert(store, tmp_path, segment([request(batch).SerializeToString()]), f"s{index}")
    row = select_row(
        store,
        """SELECT trace_id, toUnixTimestamp64Nano(min(first)) AS first, toUnixTimestamp64Nano(max(last)) AS last,
        toUnixTimestamp64Nano(max(ended)) AS ended, sum(spans) AS spans, sum(errors) AS errors,
        min(root).service AS root_service, min(root).operation AS root_operation, min(root).missing AS missing,
        arraySort(groupUniqArrayArray(services)) AS services FROM trace_index GROUP BY trace_id""",
    )
    assert row == {
        "trace_id": root.trace_id,
        "first": start,
        "last": child.start_time_unix_nano,
        "ended": child.end_time_unix_nano,
        "spans": 3,
        "errors": 1,
        "root_service": "web",
        "root_operation": "GET /",
        "missing": 0,
        "services": ["cart", "web"],
    }


@pytest.mark.slow
def test_requests_errors_and_durations_are_counted_by_minute(store, tmp_path):
    minute = (time.time_ns() // (60 * SECOND) - 5) * 60 * SECOND
    durations = [0, 1, 2**20, 2**20 + 1]
    spans = [
        span("op", kind=SERVER, start=minute + index, duration=duration, error=index == 0)
        for index, duration in enumerate(durations)
    ]
    insert(store, tmp_path, segment([request({"web": spans}).SerializeToString()]))
    row = select_row(store, "SELECT * FROM red_1m")
    assert (row["requests"], row["errors"], row["entry"]) == (4, 1, True)
    assert (row["duration_min"], row["duration_max"], row["duration_sum"]) == (0, 2**20 + 1, sum(durations))
    # Bucket i of scale 5 holds (2^(i/32), 2^((i+1)/32)]: an exact power of two is the upper end of its bucket.
    assert row["buckets"] == {-32768: 1, -1: 1, 20 * 32 - 1: 1, 20 * 32: 1}


@pytest.mark.parametrize("name", ["a{b}", "a*", "a?", "{a,b}"])
def test_path_with_pattern_characters_is_rejected(tmp_path, name):
    with pytest.raises(StoreError, match=r"cannot use .*--data-dir"):
        open_store(StoreConfig(engine=EmbeddedConfig(path=tmp_path / name / "engine")))
    assert not (tmp_path / name).exists()


@pytest.mark.slow
@pytest.mark.parametrize("name", ["it's", "a b", "a\\b", "[ab]", "a%41", "a:b", "a,b", "a\nb"])
def test_paths_with_other_special_characters_work(tmp_path, embedded_stores, name):
    directory = tmp_path / name
    with embedded_stores.open(directory / "engine") as store:
        insert(store, directory, segment([request({"web": [span()]}).SerializeToString()]))
        assert store.rows("SELECT count() AS n FROM all_spans") == [{"n": 1}]


@pytest.mark.slow
def test_insert_of_a_segment_without_rows_fails(tmp_path, embedded_stores):
    # Callers delete inserted segments, so this must not look like success.
    with embedded_stores.open(tmp_path / "engine") as store, pytest.raises(StoreError):
        insert(store, tmp_path, b"")
