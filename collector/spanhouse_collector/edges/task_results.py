"""The result of a task, which can be added to those of other tasks and sent to another collector."""

import io
import json
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import Any, Self

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_calls import EdgeTable, MatchedCalls
from spanhouse_calls.addresses import Answer, count_answers
from spanhouse_calls.edges import COUNTS, EXEMPLARS, LATENCIES, NO_EDGES, ROW_KEY
from spanhouse_calls.exemplars import Exemplars
from spanhouse_calls.resource_rollups import name_by_resource
from spanhouse_calls.sketches import Sketches

from spanhouse_collector.edges.peer_budget import MAX_COUNTED_PEERS, limit_peers

_KEY = ("start", *ROW_KEY)
_TABLES = ("edges", "resource_edges")


@dataclass(frozen=True, slots=True)
class TaskResult:
    """What some calls add up to.

    edges, resource_edges: a row for each minute and edge, between services and between their resources.
    answers: who answered the calls to each address. spans_read: their number by minute.
    """

    edges: EdgeTable = NO_EDGES
    resource_edges: EdgeTable = NO_EDGES
    answers: Counter[Answer] = field(default_factory=Counter)
    spans_read: Counter[int] = field(default_factory=Counter)

    @classmethod
    async def build(cls, part: MatchedCalls) -> Self:
        by_resource = await to_thread.run_sync(name_by_resource, part)
        return cls(
            edges=await EdgeTable.build(part.calls, part.names),
            resource_edges=await EdgeTable.build(by_resource.calls, by_resource.names),
            answers=await to_thread.run_sync(count_answers, part.addressed, part.names),
            spans_read=part.spans_read,
        )

    def add(self, other: TaskResult) -> TaskResult:
        """Return the sum of two results. Its size is limited, whatever number of hosts a client calls."""
        answers = self.answers + other.answers
        unanswered = sorted((answer for answer in answers if answer.service is None), key=answers.__getitem__)
        for answer in unanswered[:-MAX_COUNTED_PEERS]:
            del answers[answer]
        return TaskResult(
            edges=_add_edges(self.edges, other.edges),
            resource_edges=_add_edges(self.resource_edges, other.resource_edges),
            answers=answers,
            spans_read=self.spans_read + other.spans_read,
        )

    def encode(self) -> bytes:
        tables: dict[str, EdgeTable] = {name: getattr(self, name) for name in _TABLES}
        header = {name: [list(table.names), list(table.environments)] for name, table in tables.items()}
        counts = {"answers": list(self.answers.items()), "spans_read": list(self.spans_read.items())}
        arrays: dict[str, Any] = {"header": np.frombuffer(json.dumps(header | counts).encode(), np.uint8)}
        for name, table in tables.items():
            arrays |= _list_arrays(name, table)
        np.savez(archive := io.BytesIO(), **arrays)
        return archive.getvalue()

    @classmethod
    def decode(cls, data: bytes) -> Self:
        with np.load(io.BytesIO(data), allow_pickle=False) as arrays:
            header = json.loads(arrays["header"].tobytes())
            return cls(
                **{name: _read_table(name, arrays, *header[name]) for name in _TABLES},
                answers=Counter({Answer(*answer): count for answer, count in header["answers"]}),
                spans_read=Counter(dict(header["spans_read"])),
            )


def _add_edges(first: EdgeTable, second: EdgeTable) -> EdgeTable:
    return limit_peers(EdgeTable.concatenate([first, second]).merge_minutes() if len(first) else second)


def _list_arrays(table: str, edges: EdgeTable) -> dict[str, NDArray[Any]]:
    arrays = {f"{table}.{name}": getattr(edges, name) for name in _KEY}
    arrays |= {f"{table}.{name}": column for name, column in edges.counts.items()}
    measures: dict[str, Sketches | Exemplars] = {**edges.latencies, **edges.exemplars}
    for name, measure in measures.items():
        arrays |= {f"{table}.{name}.{member.name}": getattr(measure, member.name) for member in fields(measure)}
    return arrays


def _read_table(table: str, arrays: Mapping[str, Any], names: list[str], environments: list[str]) -> EdgeTable:
    def members(name: str, kind: type[Sketches | Exemplars]) -> list[Any]:
        return [arrays[f"{table}.{name}.{member.name}"] for member in fields(kind)]

    return EdgeTable(
        names=names,
        environments=environments,
        **{name: arrays[f"{table}.{name}"] for name in _KEY},
        counts={name: arrays[f"{table}.{name}"] for name in COUNTS if f"{table}.{name}" in arrays},
        latencies={name: Sketches(*members(name, Sketches)) for name in LATENCIES},
        exemplars={name: Exemplars(*members(name, Exemplars)) for name in EXEMPLARS},
    )
