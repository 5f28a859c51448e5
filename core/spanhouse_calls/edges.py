"""Table of service map edges, which are read from stored rollups or computed from spans."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Literal, NamedTuple

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_runtime.concurrently import run_all, run_both
from spanhouse_storage.columns import Columns, Flags, Names, columns_of

from spanhouse_calls.calls import CONNECTIONS, WORKLOAD_VIEW, Calls
from spanhouse_calls.exemplars import Exemplars
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_calls.sketches import Sketches
from spanhouse_calls.spans import NODE_TYPES

type NodeType = Literal["service", "database", "messaging", "external", "user"]
type Connection = Literal["rpc", "messaging", "database", "external", "internal"]

LATENCIES = ("client_ns", "server_ns", "gap_ns")
COUNTS = (
    *("rows", "stored", "calls", "errors", "retries", "named", "found", "missing"),
    *("client_ns_count", "client_ns_sum", "server_ns_count", "server_ns_sum"),
)
EXEMPLARS = ("slowest", "failed", "median", "typical", "first", "last")
"""`slowest`, `failed` and `median` are ranked by duration, and chosen from the calls of a minute.

`typical` is the median of the busiest minute, hour or day, ranked by its calls unless all are streams.
`first` and `last` are ranked by minute.
"""

MAX_PEERS = 200
OTHER_PEERS = "(other)"
"""The node that stands for the rare external peers of a client that has more than MAX_PEERS, such as a crawler."""
FAILURE_DISCOUNT = 0.95
"""In the order of peers, a failed call counts so much less. Otherwise retries would put dead hosts first."""


class EdgeKey(NamedTuple):
    """Client, server and kind of connection, which together identify an edge of the service map."""

    client: str
    client_type: NodeType
    server: str
    server_type: NodeType
    connection: Connection


EDGE = EdgeKey._fields
ROW_KEY = (*EDGE, "environment", "view")
"""The columns in which the rows of a period differ, until a query has selected the rows that it shows."""

_NOTHING = np.zeros(0, np.int64)


@dataclass(frozen=True, slots=True)
class EdgeTable:
    """Table of service map edges, with a row for each edge and period of time.

    start: start of the period in unix seconds. client, server: indexes in `names`.
    client_type, server_type: indexes in NODE_TYPES. connection: index in CONNECTIONS.
    counts, latencies, exemplars: numbers of calls, latency histograms and example traces, as columns by name.
    environment: index in `environments`, whose first name is empty. view: as in `Calls`. Both are 0 by default.
    Rows without a client only count spans that have a parent span, and how many of these parent spans are stored.
    """

    names: Sequence[str]
    start: NDArray[np.integer]
    client: NDArray[np.integer]
    client_type: NDArray[np.integer]
    server: NDArray[np.integer]
    server_type: NDArray[np.integer]
    connection: NDArray[np.integer]
    counts: Mapping[str, NDArray[np.float64]]
    latencies: Mapping[str, Sketches]
    exemplars: Mapping[str, Exemplars]
    environments: Sequence[str] = ("",)
    environment: NDArray[np.integer] = field(default_factory=lambda: _NOTHING)
    view: NDArray[np.integer] = field(default_factory=lambda: _NOTHING)

    def __post_init__(self) -> None:
        for name in ("environment", "view"):
            if not len(getattr(self, name)):
                object.__setattr__(self, name, np.zeros(len(self), np.uint8))

    @classmethod
    async def build(cls, calls: Calls, names: Sequence[str]) -> EdgeTable:
        """Add up calls to service map edges, with a row for each edge and minute."""
        group, row = await to_thread.run_sync(group_rows, calls.minute, *(getattr(calls, name) for name in ROW_KEY))
        groups, weights = len(row), calls.adjusted_count

        def build_sketches(name: str) -> Sketches:
            return Sketches.build(getattr(calls, name), weights, group, groups)

        counts, (latencies, exemplars) = await run_both(
            to_thread.run_sync(_count, calls, group, groups),
            run_both(
                run_all([to_thread.run_sync(build_sketches, name) for name in LATENCIES]),
                to_thread.run_sync(_choose_exemplars, calls, group, groups),
            ),
        )
        keys: dict[str, Any] = {name: getattr(calls, name)[row] for name in ROW_KEY} | {"environments": names}
        sketches = dict(zip(LATENCIES, latencies, strict=True))
        edges = cls(names, calls.minute[row], **keys, counts=counts, latencies=sketches, exemplars=exemplars)
        return edges.complete_minutes(exemplars["median"])

    @classmethod
    def parse(cls, answer: bytes) -> EdgeTable:
        """Parse edges from a ClickHouse response in the format `Native`, with columns of service_edges_1h."""
        names = Names("")
        columns = columns_of(answer, names)
        if not columns:
            return NO_EDGES
        node_type, connection = (_positions(names, texts) for texts in (NODE_TYPES, CONNECTIONS))
        texts, client = list(names), columns["client"]
        if "view" in columns:
            client = np.where(columns["view"] == WORKLOAD_VIEW, columns["workload_client"], client)
        return cls(
            texts,
            columns["start"],
            client,
            node_type[columns["client_type"]],
            columns["server"],
            node_type[columns["server_type"]],
            connection[columns["connection"]],
            counts={name: columns[name].astype(np.float64) for name in COUNTS if name in columns},
            latencies={name: _sketches(columns, name) for name in LATENCIES if f"{name}.1" in columns},
            exemplars={
                name: Exemplars(columns[f"{name}.1"].astype(np.uint64), columns[f"{name}.2"])
                for name in EXEMPLARS
                if f"{name}.1" in columns
            },
            environments=texts,
            environment=columns.get("environment", _NOTHING),
            view=columns.get("view", _NOTHING),
        )

    @classmethod
    def concatenate(cls, tables: Sequence[EdgeTable]) -> EdgeTable:
        """Join several tables of service map edges. Columns that some tables lack are left out."""
        tables = [table for table in tables if len(table)]
        if len(tables) < 2:
            return tables[0] if tables else NO_EDGES
        names, environments = Names(), Names("")
        tables = [table._with_names(names, environments) for table in tables]

        def measures(kind: str) -> dict[str, list[Any]]:
            columns = [getattr(table, kind) for table in tables]
            common = set.intersection(*map(set, columns))
            return {name: [column[name] for column in columns] for name in columns[0] if name in common}

        keys: dict[str, Any] = {
            name: np.concatenate([getattr(table, name) for table in tables]) for name in ("start", *ROW_KEY)
        }
        return cls(
            names=list(names),
            environments=list(environments),
            **keys,
            counts={name: np.concatenate(parts) for name, parts in measures("counts").items()},
            latencies={name: Sketches.concatenate(parts) for name, parts in measures("latencies").items()},
            exemplars={name: Exemplars.joined(parts) for name, parts in measures("exemplars").items()},
        )

    def __len__(self) -> int:
        return len(self.start)

    def __getitem__(self, rows: Flags) -> EdgeTable:
        if rows.all():
            return self
        return replace(
            self,
            **self._keys(rows),
            counts={name: column[rows] for name, column in self.counts.items()},
            latencies={name: column[rows] for name, column in self.latencies.items()},
            exemplars={name: column[rows] for name, column in self.exemplars.items()},
        )

    def merge(self, *columns: str) -> EdgeTable:
        """Add up rows with equal values in `columns`. Other columns of an edge keep the value of any of these rows."""
        group, row = group_rows(*(getattr(self, name) for name in columns))
        groups = len(row)
        return replace(
            self,
            **self._keys(row),
            counts={name: np.bincount(group, column, groups).astype(float) for name, column in self.counts.items()},
            latencies={name: column.merge(group, groups) for name, column in self.latencies.items()},
            exemplars={
                name: column.least(group, groups) if name == "first" else column.greatest(group, groups)
                for name, column in self.exemplars.items()
            },
        )

    def merge_minutes(self) -> EdgeTable:
        """Add up the rows that an edge has in a minute. Its median call is the median of those of the rows."""
        group, row = group_rows(self.start, *(getattr(self, name) for name in ROW_KEY))
        has_calls = self.counts["stored"] > 0
        median = self.exemplars["median"][has_calls].median(group[has_calls], len(row))
        return self.merge("start", *ROW_KEY).with_unique_buckets().complete_minutes(median)

    def complete_minutes(self, median: Exemplars) -> EdgeTable:
        """Set the columns that cannot be added up from parts of a minute. median: the median call of each row."""
        stored, counts, exemplars = self.counts["stored"], dict(self.counts), {**self.exemplars, "median": median}
        for name, rank in (("typical", stored * (median.rank > 0)), ("first", self.start), ("last", self.start)):
            exemplars[name] = Exemplars(np.where(stored > 0, rank, 0).astype(np.uint64), median.trace_id)
        for name in ("client_ns", "server_ns"):
            counts |= {f"{name}_count": self.latencies[name].weights(), f"{name}_sum": self.latencies[name].sums()}
        return replace(self, counts=counts, exemplars=exemplars)

    def with_unique_buckets(self) -> EdgeTable:
        return replace(self, latencies={name: value.with_unique_buckets() for name, value in self.latencies.items()})

    def edges(self) -> Iterator[EdgeKey]:
        """Return client, server and kind of connection for each row of the edge table."""
        texts = (self.names, NODE_TYPES, self.names, NODE_TYPES, CONNECTIONS)
        columns = (map(text.__getitem__, getattr(self, name).tolist()) for name, text in zip(EDGE, texts, strict=True))
        return map(EdgeKey._make, zip(*columns, strict=True))

    @property
    def calls(self) -> EdgeTable:
        """The rows of the edge table that contain calls."""
        return self[self.has_client & (self.counts["stored"] > 0)]

    @property
    def has_client(self) -> Flags:
        return ~self.has_name("client", {""})

    def has_name(self, end: Literal["client", "server"], names: Collection[str]) -> Flags:
        """Return for each row whether its client or server, as selected by `end`, has one of the given names."""
        return np.asarray(np.array([name in names for name in self.names], bool).take(getattr(self, end)))

    @property
    def nbytes(self) -> int:
        columns_size = 60 * len(self.names) + (35 + 8 * len(self.counts) + 24 * len(self.exemplars)) * len(self)
        return columns_size + sum(sketches.nbytes for sketches in self.latencies.values())

    def _keys(self, rows: Flags | Integers) -> dict[str, Any]:
        return {name: getattr(self, name)[rows] for name in ("start", *ROW_KEY)}

    def _with_names(self, names: Names, environments: Names) -> EdgeTable:
        indexes, environment = names.numbers(self.names), self.environment
        if environment.any():
            environment = environments.numbers(self.environments)[environment]
        return replace(self, client=indexes[self.client], server=indexes[self.server], environment=environment)


def _count(calls: Calls, group: Integers, groups: int) -> dict[str, NDArray[np.float64]]:
    def total(rows: Flags, weights: NDArray[np.float64]) -> NDArray[np.float64]:
        return np.bincount(group, weights * rows, groups).astype(np.float64)

    is_call = calls.is_call
    return {
        "stored": total(is_call, np.ones(len(calls))),
        "calls": total(is_call, calls.adjusted_count),
        "errors": total(is_call & calls.error, calls.adjusted_count),
        "retries": total(is_call & calls.retry, calls.adjusted_count),
        "named": total(calls.names_parent, calls.callee_count),
        "found": total(calls.has_parent, calls.callee_count),
        "missing": total(calls.lacks_parent, np.ones(len(calls))),
    }


def _choose_exemplars(calls: Calls, group: Integers, groups: int) -> dict[str, Exemplars]:
    is_call = calls.is_call
    traces, group, is_error = Exemplars(calls.duration, calls.trace_id)[is_call], group[is_call], calls.error[is_call]
    return {
        "slowest": traces.greatest(group, groups),
        "failed": traces[is_error].greatest(group[is_error], groups),
        "median": traces.median(group, groups),
    }


def _positions(names: Names, texts: Sequence[str]) -> Integers:
    """Return the position of each name in the list `texts`, or 0 if the list does not contain the name."""
    return np.array([texts.index(name) if name in texts else 0 for name in names])


def _sketches(columns: Columns, name: str) -> Sketches:
    n, smallest, largest = (columns[f"{name}.{number}"] for number in (1, 2, 3))
    lengths, buckets, weights = (columns[f"{name}.4.{part}"] for part in ("lengths", "keys", "values"))
    return Sketches(n.astype(np.int64), smallest, largest, np.repeat(np.arange(len(n)), lengths), buckets, weights)


_NO_KEYS: dict[str, Any] = dict.fromkeys(("start", *EDGE), _NOTHING)
NO_EDGES = EdgeTable(
    names=[],
    **_NO_KEYS,
    counts=dict.fromkeys(COUNTS, np.zeros(0)),
    latencies=dict.fromkeys(LATENCIES, Sketches.build(_NOTHING, np.zeros(0), _NOTHING, 0)),
    exemplars=dict.fromkeys(EXEMPLARS, Exemplars(np.zeros(0, np.uint64), np.zeros(0, "V16"))),
)
