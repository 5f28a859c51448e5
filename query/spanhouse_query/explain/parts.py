"""The parts into which the time of requests is divided."""

from dataclasses import dataclass
from typing import Literal, NamedTuple

import numpy as np
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_calls.spans import DATABASE

from spanhouse_query.explain.finding import name_operation
from spanhouse_query.explain.forest import Forest

type PartType = Literal["self", "gap", "peer"]
PART_TYPES: tuple[PartType, ...] = ("self", "gap", "peer")


class Part(NamedTuple):
    """The own time of some spans. target: the called node, if known. Gaps and rare names have no operation.

    subject: the words for the own time of an operation in a service.
    """

    type: PartType
    service: str
    operation: str = ""
    target: str = ""
    is_database: bool = False
    subject: str = ""


@dataclass(frozen=True, slots=True)
class Parts:
    """The division of the sampled spans into parts, which are compared between the two ranges.

    of_span: the number of each span's part.
    types: index in PART_TYPES, and example: a span, of each part.
    """

    forest: Forest
    of_span: Integers
    types: Integers
    example: Integers

    @classmethod
    def divide(cls, forest: Forest) -> Parts:
        spans, is_gap = forest.spans, forest.callee >= 0
        types = np.select([is_gap, forest.calls_peer], [1, 2], 0)
        detail = np.choose(types, [forest.operation, spans.service[forest.step], forest.common_name])
        of_span, example = group_rows(types, spans.service, detail, spans.peer * forest.calls_peer)
        return cls(forest, of_span, types[example], example)

    def __len__(self) -> int:
        return len(self.example)

    def describe(self, number: int) -> Part:
        forest, span = self.forest, self.example[number]
        type_ = PART_TYPES[self.types[number]]
        service = forest.service_of(span)
        if type_ == "gap":
            return Part(type_, service, target=forest.service_of(forest.callee[span]))
        operation = forest.name_of(span) if forest.common_name[span] else ""
        if type_ == "self":
            has_name = operation or forest.common_name[forest.own_request[span]]
            return Part(type_, service, operation, subject=name_operation(forest, span) if has_name else "")
        return Part(type_, service, operation, forest.peer_of(span), forest.spans.peer_type[span] == DATABASE)
