"""Estimate of the bytes that spans or log records take on disk.

ClickHouse compresses the rows of all services together, so no row has a size of its own. Say `cart` sends 1,000 spans
with a statement of 400 bytes that hardly varies, and `mail` 1,000 with a random token of 400 bytes:

1. The texts are compressed as on disk, and take 320 kB. Of many rows, runs from the whole range stand for all.
2. A sample of each class of similar texts is compressed alone. The statements shrink to 5 %, and the tokens to 75 %.
   This divides the 320 kB into 20 and 300 kB.
3. Ids, times and the other columns take 30 bytes in an average span. So `cart` has 50 kB, and `mail` 330 kB.
   Each attribute adds the average size of a key and a length, and values that do not repeat add to the indexes.

A *piece* is what gets a size: all texts of a row, or to group by `attribute_key`, each attribute and other text.
Only rows of the tenant are read, because the size of the table would reveal something about the others.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np
from spanhouse_storage.engine.interface import Settings

from spanhouse_query.filters import LOG, SPAN, Subject
from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.store_access.reader import Reader

_OTHER_FIELDS = "(other fields)"
_SEPARATOR = r"'\x1f'"
_CODEC = "ZSTD(1)"
MAX_READ_ROWS = 300_000
_GRANULE_ROWS = 8192
_MAX_CLASSES = 1000
_SAMPLED_ROWS = 100_000
# Limits for the sample of one class.
_SAMPLED_PIECES, _PIECE_BYTES, _SAMPLE_BYTES = 500, 4096, 65_536


@dataclass(frozen=True, slots=True)
class _Layout:
    """How the columns of a table count.

    texts: SQL for each text beside the attributes, by its label. text_columns: the columns of all texts.
    codecs: of the columns with many values. Each remaining one has few, and counts like a number of one byte.
    row_key: SQL for what rows with similar texts have in common, beside their service.
    indexed: SQL for the entries of a `sample_text` in the indexes. entry_bytes: what a new one takes there.
    """

    texts: dict[str, str]
    text_columns: tuple[str, ...]
    codecs: dict[str, str]
    row_key: str
    indexed: str
    entry_bytes: float


_BLOOM_FILTER_BYTES = 1.25  # for 1 % of false positives
_LAYOUTS = {
    SPAN.table: _Layout(
        texts={
            "(events)": "if(empty(events), '', toString(events))",
            "(links)": "if(empty(links), '', toString(links))",
            _OTHER_FIELDS: "status_message",
        },
        text_columns=("attributes", "events", "links", "status_message"),
        codecs={
            "ts": f"Delta, {_CODEC}",
            "duration": f"T64, {_CODEC}",
            "span_id": "NONE",
            **dict.fromkeys(("trace_id", "parent_span_id", "resource_id"), _CODEC),
        },
        row_key="name",
        indexed=f"splitByChar({_SEPARATOR}, sample_text)",
        entry_bytes=_BLOOM_FILTER_BYTES,
    ),
    LOG.table: _Layout(
        # Only some services send ids, so these are no part of the average record.
        texts={"(body)": "concat(body, layout)", _OTHER_FIELDS: "concat(trace_id, span_id)::String"},
        text_columns=("attributes", "body", "layout", "trace_id", "span_id"),
        codecs={"ts": f"Delta, {_CODEC}", "position": f"Delta, {_CODEC}", "resource_id": _CODEC, "shape": _CODEC},
        row_key="severity",
        indexed=f"arrayConcat(splitByChar({_SEPARATOR}, sample_text), tokens(sample_text))",
        # Records get their indexes with their first merge. Half of the size is close both before and after it.
        entry_bytes=_BLOOM_FILTER_BYTES / 2,
    ),
}
LABELS = frozenset(label for layout in _LAYOUTS.values() for label in layout.texts)
"""The keys of the pieces that are no attributes."""


@dataclass(frozen=True, slots=True)
class RunSample:
    """Granules from the whole range. ClickHouse reads no texts between them, and has compressed each as a whole.

    weight: how many rows each of them stands for.
    """

    condition: str
    weight: float

    def extrapolate(self, cell: dict[str, Any]) -> dict[str, Any]:
        """Return the count and the sums of a cell for all rows."""
        sums = [value and round(value * self.weight) for value in cell["measures"]]
        return cell | {"n": round(cell["n"] * self.weight), "measures": sums}


async def plan_sample(reader: Reader, subject: Subject, rows: SpanFilter) -> RunSample | None:
    """Return a sample of some rows, or None if all can be read."""
    return await _find_runs(reader, subject.table, rows, MAX_READ_ROWS)


async def _find_runs(reader: Reader, table: str, rows: SpanFilter, max_rows: int) -> RunSample | None:
    async def count(condition: str) -> int:
        (row,) = await reader.rows(f"SELECT count() AS n FROM {table} WHERE {condition}", rows.parameters)
        return int(row["n"])

    all_rows = await count(rows.sql)
    if (one_in := 1 + all_rows // max_rows) == 1:
        return None
    # The hash of the part's name keeps its first rows from counting in each small part.
    condition = f"(intDiv(_part_offset, {_GRANULE_ROWS}) + toUInt16(cityHash64(_part))) % {one_in} = 0"
    sampled_rows = await count(f"{condition} AND {rows.sql}")
    return RunSample(condition, all_rows / sampled_rows) if sampled_rows else None


class Pieces:
    """SQL for the pieces of a subject's rows.

    join: the clause that makes a row of each piece. key: the key of an attribute, or one of LABELS.
    size: the bytes of a piece, with the parameters that `measure` returns.
    """

    def __init__(self, subject: Subject, *, by_key: bool) -> None:
        self._table, self._layout = subject.table, _LAYOUTS[subject.table]
        if by_key:
            others = ", ".join(f"('{label}', {text})" for label, text in self._layout.texts.items())
            present = f"arrayFilter(other -> other.2 != '' OR other.1 = '{_OTHER_FIELDS}', [{others}])"
            self.join = f" ARRAY JOIN arrayConcat(attributes::Array(Tuple(String, String)), {present}) AS piece"
            self.key, self._text = "piece.1", "piece.2"
            self._row_length = f"arraySum(text -> length(text) + 1, arrayConcat(mapValues(attributes), {present}.2))"
            attributes, rows = f"(piece.1 NOT IN {tuple(self._layout.texts)})", f"(piece.1 = '{_OTHER_FIELDS}')"
        else:
            texts = [f"arrayStringConcat(mapValues(attributes), {_SEPARATOR})", *self._layout.texts.values()]
            self.join = ""
            self.key, self._text = self._layout.row_key, f"concatWithSeparator({_SEPARATOR}, {', '.join(texts)})"
            self._row_length = f"length({self._text}) + 1"
            attributes, rows = "length(attributes)", "1"
        self._length = f"(length({self._text}) + 1)"
        # Similar pieces have the same service and key, and about the same length.
        self._class = f"toUInt32(cityHash64(service, {self.key}, roundToExp2({self._length})))"
        self.size = f"""{self._length}
    * transform({self._class}, {{classes:Array(UInt32)}}, {{shares:Array(Float64)}}, {{mean_share:Float64}})
    + {attributes} * {{attribute_bytes:Float64}} + {rows} * {{column_bytes:Float64}}"""

    async def measure(self, reader: Reader, rows: SpanFilter, all_rows: SpanFilter, spill: Settings) -> dict[str, Any]:
        """Return the parameters of `size`. all_rows: those of the same time, since services share the ids of traces."""
        runs = await _find_runs(reader, self._table, rows, _SAMPLED_ROWS)
        sample = f"{runs.condition} AND ({rows.sql})" if runs else rows.sql
        (texts,) = await reader.rows(self._texts_sql(sample), rows.parameters)
        classes = await reader.rows_with(spill, self._classes_sql(sample), rows.parameters)
        (columns,) = await reader.rows(self._columns_sql(all_rows.sql), all_rows.parameters)
        if not classes or not texts["text_bytes"]:
            return {"classes": [0], "shares": [0.0], "mean_share": 0.0, "attribute_bytes": 0.0, "column_bytes": 0.0}

        def mean(share: str) -> float:
            return float(np.average([row[share] for row in classes], weights=[row["length_sum"] for row in classes]))

        measured_share = texts["text_bytes"] / texts["text_length"]
        correction = measured_share / mean("text_share")
        return {
            "classes": [row["class_hash"] for row in classes],
            "shares": [round(row["text_share"] * correction + row["index_share"], 6) for row in classes],
            "mean_share": measured_share + mean("index_share"),
            "attribute_bytes": texts["attribute_bytes"],
            "column_bytes": sum(filter(None, columns.values())),
        }

    def _texts_sql(self, condition: str) -> str:
        """Return the query for the bytes of all texts, and for those of the key and the length of one attribute."""

        def compress(value: str, length: str) -> str:
            return f"sum({length}) / estimateCompressionRatio('{_CODEC}')(materialize({value}))"  # not as sparse

        texts = ("arrayStringConcat(mapValues(attributes))", *self._layout.texts.values())
        keys = compress("arrayMap(key -> toUInt8(cityHash64(key)), mapKeys(attributes))", "8 + length(attributes)")
        lengths = compress("arrayMap(length, mapValues(attributes))", "8 + 8 * length(attributes)")
        return f"""
SELECT {" + ".join(compress(text, f"length({text}) + 1") for text in texts)} AS text_bytes,
    sum({self._row_length}) AS text_length,
    ({keys} + {lengths}) / greatest(1, sum(length(attributes))) AS attribute_bytes
FROM {self._table} WHERE {condition}
"""

    def _classes_sql(self, condition: str) -> str:
        """Return the query for the shares of their length that the largest classes take as text, and in indexes.

        A sample consists of adjacent pieces, because these repeat each other as on disk. Only what its second half adds
        counts, because a block on disk is much longer, and stores the common text once. As a window function, the
        compression needs one buffer, instead of one for each class.
        """

        def compress(text: str) -> str:
            return f"length({text}) / estimateCompressionRatio('{_CODEC}')({text}) OVER (PARTITION BY class_hash)"

        occurrences = f"arrayEnumerateUniq({self._layout.indexed})"
        unrepeated = f"countEqual({occurrences}, 1) - countEqual({occurrences}, 2)"  # other rows have the others too
        return f"""
SELECT class_hash, length_sum,
    {self._layout.entry_bytes} * ({unrepeated}) / length(sample_text) AS index_share,
    greatest(1, {compress("sample_text")} - {compress("first_half")}) / length(first_half) AS text_share
FROM (
    SELECT {self._class} AS class_hash, sum({self._length}) AS length_sum,
        groupArray({_SAMPLED_PIECES})(left({self._text}, {_PIECE_BYTES})) AS sampled,
        concat(left(arrayStringConcat(sampled, {_SEPARATOR}), {_SAMPLE_BYTES}), {_SEPARATOR}) AS sample_text,
        left(sample_text, intDiv(length(sample_text) + 1, 2)) AS first_half
    FROM {self._table}{self.join} WHERE {condition}
    GROUP BY class_hash ORDER BY length_sum DESC LIMIT {_MAX_CLASSES})
"""

    def _columns_sql(self, condition: str) -> str:
        """Return the query for the mean bytes of each column without texts."""
        codecs, text_columns = self._layout.codecs, ", ".join(self._layout.text_columns)
        sizes = (f"avg(byteSize({name})) / estimateCompressionRatio('{codecs[name]}')({name})" for name in codecs)
        return f"""
SELECT {", ".join(sizes)}, * EXCEPT ({", ".join(codecs)})
    APPLY (x -> 1 / estimateCompressionRatio('{_CODEC}', {_SAMPLED_ROWS})(toUInt8(cityHash64(x))))
FROM (SELECT * EXCEPT ({text_columns}) FROM {self._table} WHERE {condition} LIMIT {_SAMPLED_ROWS})
"""
