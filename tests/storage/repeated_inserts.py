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
        "SELECT count() AS n FROM spans_v2 WHERE sides != 0",
        "SELECT sum(requests) AS n FROM red_1m",
        "SELECT sum(requests) AS n FROM red_1d",
    )
    return [store.rows(query)[0]["n"] for query in queries]
