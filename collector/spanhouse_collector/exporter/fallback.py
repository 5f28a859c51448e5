"""Export of spans or log records that were logged for spanhouse-native, by a process that lacks this module.

An earlier process may have inserted some blocks of such a segment. The views would store these rows again, because
their inserts have other deduplication tokens. The items are the first block, so they show whether this happened.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Any

from spanhouse_storage import Store
from spanhouse_storage.client_settings import LOAD_SETTINGS
from spanhouse_storage.frame import Frame, encode_frame
from spanhouse_storage.sql import settings_clause
from spanhouse_storage.views.definitions import VIEW_QUERY, with_source

from spanhouse_collector.signals import LOGS, TRACES, OtlpSignal
from spanhouse_collector.signals.spans import has_valid_ids

# Views that read the items from `spans` or `logs_in` and create the same rows as the native module, with their tables.
_SUMMARY_VIEWS = {
    TRACES: {
        "trace_index_mv": "trace_index",
        "red_1m_mv": "red_1m",
        "attribute_keys_mv": "attribute_keys",
        "long_spans_mv": "long_spans",
    },
    LOGS: {
        "log_counts_1m_mv": "log_counts_1m",
        "log_attribute_keys_mv": "attribute_keys",
        "log_arrivals_mv": "log_arrivals",
    },
}
_SEGMENT_ITEMS = (
    "FROM (SELECT * FROM {items:Identifier} WHERE arrived = fromUnixTimestamp64Nano({arrived:Int64}, 'UTC'))"
)
_SPAN_ARRIVALS = f"""
INSERT INTO arrivals (tenant, minute, arrived, spans, call_spans)
SELECT tenant, toStartOfMinute(ts) AS minute, arrived, count(), countIf(sides != 0)
{_SEGMENT_ITEMS}
GROUP BY tenant, minute, arrived
"""


def count_stored_items(signal: OtlpSignal, store: Store, frames: Sequence[Frame]) -> int:
    """Return how many items of a WAL segment were inserted as a native block. Raises StoreError."""
    (row,) = store.rows(f"SELECT count() AS count {_SEGMENT_ITEMS}", _parameters(signal, frames))
    return int(row["count"])


def count_block_items(signal: OtlpSignal, data: memoryview, frames: Sequence[Frame]) -> int:
    """Return how many items the block of a WAL segment has at least.

    Unlike `Frame.items`, this includes too old spans, and not the equal copies of a span in one request.
    """
    if signal is not TRACES:
        return sum(frame.items for frame in frames)
    return sum(_count_distinct_spans(_parse(signal, data, frame)) for frame in frames)


def _count_distinct_spans(request: Any) -> int:
    scopes = (scope for resource in request.resource_spans for scope in resource.scope_spans)
    return len({span.SerializeToString() for scope in scopes for span in scope.spans if has_valid_ids(span)})


def insert_other_tables(
    signal: OtlpSignal, store: Store, token: str, data: memoryview, frames: Sequence[Frame]
) -> None:
    """Insert the missing rows of a WAL segment whose items are stored, except `rejects`. Raises StoreError or OSError.

    The inserts have the same tables and token as the native blocks, so ClickHouse skips those that it has.
    """
    settings = settings_clause({**store.fit_settings(LOAD_SETTINGS), "insert_deduplication_token": token})
    for sql in _summary_inserts(signal, store):
        store.command(f"{sql}\n{settings}", _parameters(signal, frames))
    with NamedTemporaryFile() as file:  # resources may be stored twice
        file.writelines(_without_items(signal, data, frame) for frame in frames)
        file.flush()
        store.insert_segment(Path(file.name), token, signal.storage_signal, use_views=True)


def _parameters(signal: OtlpSignal, frames: Sequence[Frame]) -> dict[str, str | int]:
    assert signal.tables is not None  # noqa: S101 - other signals may be stored twice
    return {"items": signal.tables.items, "arrived": frames[0].received_at}


def _summary_inserts(signal: OtlpSignal, store: Store) -> Iterator[str]:
    for view, table in _SUMMARY_VIEWS[signal].items():
        (row,) = store.rows(VIEW_QUERY, {"database": store.layout.shard_database, "view": view})
        # The frozen views leave newer columns to their defaults.
        columns = ", ".join(column["name"] for column in store.rows(f"DESCRIBE ({row['as_select']})"))
        yield f"INSERT INTO {table} ({columns}) {with_source(row['as_select'], _SEGMENT_ITEMS)}"
    if signal is TRACES:
        yield _SPAN_ARRIVALS


def _parse(signal: OtlpSignal, data: memoryview, frame: Frame) -> Any:
    return signal.request_type.FromString(bytes(data[frame.body : frame.end]))


def _without_items(signal: OtlpSignal, data: memoryview, frame: Frame) -> bytes:
    request = _parse(signal, data, frame)
    name = "spans" if signal is TRACES else "logs"
    for resource in getattr(request, f"resource_{name}"):
        resource.ClearField(f"scope_{name}")
    return encode_frame(frame.tenant, frame.received_at, request.SerializeToString())
