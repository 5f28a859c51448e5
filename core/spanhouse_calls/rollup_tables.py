"""Tables that store service map edges by minute, hour and day, and SQL that adds up their rows (docs/adr/0008).

Each minute, hour or day is written with a version. Its rows are valid once the row that activates this version is
stored, which is the last row of the same insert (schema/service_map.sql).
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray
from spanhouse_storage.rows import native, native_text

from spanhouse_calls.calls import CONNECTIONS, WORKLOAD_VIEW
from spanhouse_calls.edges import COUNTS, EDGE, EXEMPLARS, LATENCIES, EdgeTable
from spanhouse_calls.exemplars import Exemplars
from spanhouse_calls.sketches import BUCKETS_PER_OCTAVE, RELATIVE_MIDPOINT, ZERO_BUCKET, Sketches
from spanhouse_calls.spans import NODE_TYPES

_SKETCH = "Tuple(n UInt64, min UInt64, max UInt64, buckets Map(Int16, Float64))"
_MIDPOINT = f"if(bucket = {ZERO_BUCKET}, 0, exp2(bucket / {BUCKETS_PER_OCTAVE}) * {RELATIVE_MIDPOINT!r})"
_TRACE = "Tuple(duration UInt64, trace_id FixedString(16))"


@dataclass(frozen=True, slots=True)
class EdgeTier:
    """Description of the tables that store service map edges by minute, by hour or by day.

    column: `minute`, `hour` or `day`, which is also the column with the start of this period.
    seconds: length of the period. edges: name of the table of edges.
    versions: name of the view of activated versions. The one with the greatest stamp is valid.
    sorting: the SQL function of `column` by which the table of edges is sorted.
    first, last: SQL expressions for a row `e` of `edges`, which return a trace from its first and last minute.
    """

    column: str
    seconds: int
    edges: str
    versions: str
    sorting: str
    first: str = "e.first"
    last: str = "e.last"

    @property
    def since(self) -> str:
        """SQL condition for rows from the parameter `since` on. ClickHouse only uses the key if it has `sorting`."""
        column, time = self.column, "toDateTime({since:Int64}, 'UTC')"
        return f"{column} >= {time} AND {self.sorting}({column}) >= {self.sorting}({time})"

    @property
    def in_range(self) -> str:
        """SQL condition for rows from the parameter `since` until before `until`, both in unix seconds."""
        column, time = self.column, "toDateTime({until:Int64}, 'UTC')"
        return f"{self.since}\n    AND {column} < {time} AND {self.sorting}({column}) <= {self.sorting}({time})"

    @property
    def measures(self) -> dict[str, str]:
        """SQL expressions that add up the rows `e` of the table of edges, by column name."""
        return {
            **{name: f"sum(e.{name})" for name in ("stored", "calls", "errors", "retries", "named", "found")},
            **{
                name: f"(sum(e.{name}.n), minIf(e.{name}.min, e.{name}.n > 0), max(e.{name}.max), "
                f"sumMap(e.{name}.buckets))::{_SKETCH}"
                for name in LATENCIES
            },
            "slowest": "max(e.slowest)",
            "failed": "max(e.failed)",
            "typical": "max((e.stored * (e.slowest.1 > 0), e.typical.2))",
            "first": f"minIf({self.first}, e.stored > 0)",
            "last": f"maxIf({self.last}, e.stored > 0)",
        }


DURATION_SUMS = {
    **{f"{name}_count": f"sum(arraySum(mapValues(e.{name}.buckets)))" for name in ("client_ns", "server_ns")},
    **{
        f"{name}_sum": f"sum(arraySum((bucket, weight) -> weight * "
        f"least(greatest({_MIDPOINT}, toFloat64(e.{name}.min)), toFloat64(e.{name}.max)), "
        f"mapKeys(e.{name}.buckets), mapValues(e.{name}.buckets)))"
        for name in ("client_ns", "server_ns")
    },
}
"""SQL expressions for the number and the estimated sum of durations, which need no sketches in the answer."""

_TRACE_OF_MINUTE = "(toUnixTimestamp(e.minute), e.typical.2)"
MINUTES = EdgeTier(
    "minute", 60, "service_edges_1m", "edge_versions_1m", "toStartOfHour", first=_TRACE_OF_MINUTE, last=_TRACE_OF_MINUTE
)
HOURS = EdgeTier("hour", 3600, "service_edges_1h", "edge_versions_1h", "toStartOfDay")
DAYS = EdgeTier("day", 86_400, "service_edges_1d", "edge_versions_1d", "toStartOfMonth")

EDGE_COLUMNS = {
    "minute": "UInt32",
    **dict.fromkeys(EDGE, "String"),
    "stored": "UInt64",
    **dict.fromkeys(("calls", "errors", "retries", "named", "found"), "Float64"),
    "missing": "UInt64",
    **dict.fromkeys(LATENCIES, _SKETCH),
    **dict.fromkeys(("slowest", "failed", "typical"), _TRACE),
}
"""Types of the columns that describe edges by minute."""
_SCOPE_COLUMNS = {"environment": "String", "view": "UInt8", "workload_client": "String"}
STORED_KEY = (*EDGE, *_SCOPE_COLUMNS)
"""The columns in which the stored rows of a period differ."""
CLIENT = "concat(client, workload_client)"
"""SQL for the client of a stored row."""
MINUTE_COLUMNS = ("tenant", "version", *EDGE_COLUMNS, *_SCOPE_COLUMNS, "stamp", "announced")


def encode_minutes(tables: Sequence[EdgeTable], minutes: Sequence[int], tenant: str, version: int) -> bytes:
    """Encode the edges of some minutes, followed by the row that activates each minute, as one block.

    The columns are MINUTE_COLUMNS. minutes: their starts in unix seconds.
    """
    edges = EdgeTable.concatenate(tables)
    edges = edges[np.isin(edges.start, minutes)]
    announced = [0] * len(edges) + [np.count_nonzero(edges.start == minute) for minute in minutes]
    rows = EdgeTable.concatenate([edges, _without_edges(minutes)])
    activation = {
        "stamp": ("UInt64", np.repeat(np.array([0, version], "<u8"), [len(edges), len(minutes)]).tobytes()),
        "announced": ("UInt32", np.array(announced, "<u4").tobytes()),
    }
    columns = encode_columns(rows, EDGE_COLUMNS | _SCOPE_COLUMNS)
    return native(len(rows), _encode_version(tenant, version, len(rows)) | columns | activation)


def encode_resource_edges(edges: EdgeTable, tenant: str, version: int) -> bytes:
    """Encode rows of the table `resource_edges_1m` as one block."""
    _, minute, counts = np.unique(edges.start, return_inverse=True, return_counts=True)
    announced = {"announced": ("UInt32", counts[minute].astype("<u4").tobytes())}
    rows = len(edges)
    return native(rows, _encode_version(tenant, version, rows) | encode_columns(edges, EDGE_COLUMNS) | announced)


def _without_edges(minutes: Sequence[int]) -> EdgeTable:
    """Return a row for each minute that has no client, no server and no calls."""
    count = len(minutes)
    zeros, nothing = np.zeros(count, np.int64), np.zeros(0, np.int64)
    keys: dict[str, Any] = dict.fromkeys(EDGE, zeros)
    return EdgeTable(
        [""],
        np.array(minutes),
        **keys,
        counts=dict.fromkeys(COUNTS, np.zeros(count)),
        latencies=dict.fromkeys(LATENCIES, Sketches.build(nothing, np.zeros(0), nothing, count)),
        exemplars=dict.fromkeys(EXEMPLARS, Exemplars(np.zeros(count, np.uint64), np.zeros(count, "V16"))),
    )


def _encode_version(tenant: str, version: int, rows: int) -> dict[str, tuple[str, bytes]]:
    return {
        "tenant": ("String", native_text(tenant) * rows),
        "version": ("UInt64", version.to_bytes(8, "little") * rows),
    }


def encode_columns(edges: EdgeTable, types: Mapping[str, str]) -> dict[str, tuple[str, bytes]]:
    """Return the type and the encoded values of each column in `types`, for ClickHouse's format `Native`."""
    traces = {"slowest": "slowest", "failed": "failed", "typical": "median", "first": "first", "last": "last"}
    clients, of_workloads = ["", *edges.names], edges.view == WORKLOAD_VIEW
    values = {
        "minute": edges.start.astype("<u4").tobytes(),
        "client": _encode_texts(clients, np.where(of_workloads, 0, edges.client + 1)),
        "workload_client": _encode_texts(clients, np.where(of_workloads, edges.client + 1, 0)),
        "environment": _encode_texts(edges.environments, edges.environment),
        "view": edges.view.astype("u1").tobytes(),
        "client_type": _encode_texts(NODE_TYPES, edges.client_type),
        "server": _encode_texts(edges.names, edges.server),
        "server_type": _encode_texts(NODE_TYPES, edges.server_type),
        "connection": _encode_texts(CONNECTIONS, edges.connection),
        **{name: _encode_numbers(types[name], count) for name, count in edges.counts.items() if name in types},
        **{name: _encode_sketches(sketches) for name, sketches in edges.latencies.items()},
        **{column: _encode_exemplars(edges.exemplars[name]) for column, name in traces.items()},
    }
    return {name: (kind, values[name]) for name, kind in types.items()}


def _encode_texts(texts: Sequence[str], indexes: NDArray[np.integer]) -> bytes:
    encodings = {index: native_text(texts[index]) for index in np.unique(indexes).tolist()}
    return b"".join([encodings[index] for index in indexes.tolist()])


def _encode_numbers(kind: str, values: NDArray[np.number]) -> bytes:
    return values.astype({"UInt64": "<u8", "Float64": "<f8"}[kind]).tobytes()


def _encode_sketches(sketches: Sketches) -> bytes:
    """Encode latency histograms as a ClickHouse column of tuples, one tuple member after the other.

    The last member, a map, starts with the offsets at which the entries of each row end.
    """
    ends = np.searchsorted(sketches.row, np.arange(len(sketches.n)), side="right")
    numbers = (sketches.n, sketches.smallest, sketches.largest, ends)
    return b"".join(
        [
            *(_encode_numbers("UInt64", column) for column in numbers),
            sketches.bucket.astype("<i2").tobytes(),
            _encode_numbers("Float64", sketches.weight),
        ]
    )


def _encode_exemplars(exemplars: Exemplars) -> bytes:
    return _encode_numbers("UInt64", exemplars.rank) + exemplars.trace_id.tobytes()
