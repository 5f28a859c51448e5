import shutil

from tests.support.spans import SERVER, request, segment, span

SPANS = 3


def insert_same_segment(store, directory):
    path = directory / "segment"
    if not path.exists():
        path.write_bytes(segment([request({"web": [span(kind=SERVER) for _ in range(SPANS)]}).SerializeToString()]))
    store.insert_segment(path, "segment")


def count_spans(store):
    queries = (
        "SELECT count() AS n FROM all_spans",
        "SELECT sum(spans) AS n FROM trace_index",
        "SELECT count() AS n FROM (SELECT 1 FROM call_halves UNION ALL SELECT 1 FROM spans_v2 WHERE sides != 0)",
        "SELECT sum(requests) AS n FROM red_1m",
        "SELECT sum(requests) AS n FROM red_1d",
    )
    return [store.rows(query)[0]["n"] for query in queries]


def test_only_missing_parts_are_inserted_again(tmp_path, embedded_stores, spans_table):
    engine = tmp_path / "engine"
    with embedded_stores.open(engine) as store:
        insert_same_segment(store, tmp_path)
        expected = count_spans(store)
    assert expected[0] == SPANS
    for table in (spans_table, "red_1m"):
        (part,) = (engine / "data/default" / table).glob("*_1_1_0")
        shutil.rmtree(part)
    with embedded_stores.reopen(engine) as store:
        insert_same_segment(store, tmp_path)
        assert count_spans(store) == expected
