"""Description of an OTLP signal (traces, metrics or logs), and the result of validating its requests."""

import reprlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple, Protocol

from google.protobuf.message import Message
from spanhouse_storage.engine.interface import Signal

# The clock of a sender is wrong if it is more than an hour ahead, or before `EARLIEST_TIME`.
TRUSTED_FUTURE = 3_600 * 10**9
MAX_DELAY = 30 * 86_400 * 10**9
"""Older points are refused."""


@dataclass(frozen=True, slots=True)
class Arrival:
    """When a request arrived, and the time before which data is too old to be stored. Both in unix nanoseconds."""

    time: int
    retention_start: int = 0


class Repairs:
    """Counts invalid values of a request that were changed or left out. The first one is an example for the sender."""

    def __init__(self) -> None:
        self.count = 0
        self.example = ""

    def add(self, field: str, value: object) -> None:
        if not self.count:
            self.example = f"{field} {reprlib.repr(value)}"
        self.count += 1


@dataclass(frozen=True, slots=True)
class ValidationResult:
    """The number of items (spans, metric points or log records) in a request, and what was wrong with them.

    rejected: number of items that will not be stored. message: the reasons, for the sender. repairs: number of repaired
    values. body: the request to store, if it differs from the one that was sent. shortened: number of values and
    lists that are stored in part. earliest, trace_ids: see `Content`; by default, unknown.
    """

    items: int
    rejected: int = 0
    message: str = ""
    repairs: int = 0
    body: bytes | None = field(default=None, compare=False, repr=False)
    shortened: int = 0
    earliest: int = field(default=0, compare=False, repr=False)
    trace_ids: bytes | None = field(default=None, compare=False, repr=False)

    @staticmethod
    def total(parts: Sequence[ValidationResult]) -> ValidationResult:
        """Combine the results for the parts of a request that was split."""
        if len(parts) == 1:
            return parts[0]
        message = "; ".join(dict.fromkeys(part.message for part in parts if part.message))
        items, rejected = sum(part.items for part in parts), sum(part.rejected for part in parts)
        repairs, shortened = sum(part.repairs for part in parts), sum(part.shortened for part in parts)
        return ValidationResult(items, rejected, message, repairs, shortened=shortened)

    @property
    def is_complete(self) -> bool:
        return not self.rejected and not self.shortened

    def with_shortened(self, count: int) -> ValidationResult:
        """Return a copy of this result that tells the sender how many values and lists are stored in part."""
        if not count:
            return self
        summary = f"stored in part: {count} values above 2 MiB, or lists above 1,024 attributes, events or links"
        return replace(self, shortened=count, message="; ".join(filter(None, (summary, self.message))))

    def with_repairs(self, repairs: Repairs) -> ValidationResult:
        """Return a copy of this result that also counts and mentions values that were repaired elsewhere."""
        if not repairs.count:
            return self
        summary = f"values changed or left out: {repairs.count}, the first is {repairs.example}"
        message = "; ".join(filter(None, (self.message, summary)))
        return replace(self, repairs=self.repairs + repairs.count, message=message)


class Counts(Protocol):
    """What spanhouse-native has found in a request.

    messages: number of protobuf messages except attribute values. values: number of these, and of the messages in them.
    shortened: number of values and lists that are stored in part. repeated_bytes: the size of the text that is stored
    for each item, although the request has it once.
    """

    messages: int
    values: int
    shortened: int
    repeated_bytes: int


class SegmentTables(NamedTuple):
    """The tables whose column `arrived` shows what is stored of a WAL segment.

    items: gets the first native block. arrivals: has the number of items by minute, and when they were stored.
    """

    items: str
    arrivals: str


@dataclass(frozen=True, slots=True, eq=False)
class OtlpSignal:
    """An OTLP signal, with everything that the collector does differently for each of them."""

    name: str  # in paths, directories and metric labels
    item_name: str  # "spans", "points" or "records"
    storage_signal: Signal
    request_type: type[Message]
    response_type: type[Message]
    rejected_field: str  # of the partial success in a response
    grpc_service: str
    item_tags: tuple[frozenset[int], ...]  # protobuf tags of the fields that lead from a request to its items
    retention_field: str  # of `Retention`
    max_item_bytes: int
    # Lets spanhouse-native read a request. Raises ValueError unless that is encoded as protobuf's libraries do it.
    check: Callable[[bytes, Arrival], Counts] = field(repr=False)
    # Gets a request and the result of `check`, and changes the request if the store must not get all of it.
    conclude: Callable[[bytes, Any, Arrival], ValidationResult] = field(repr=False)
    tables: SegmentTables | None  # None if queries count an item once that is stored twice
    segment_age_field: str = "segment_age"  # of `CollectorConfig`
    # Whether a request that equals an earlier one may have new items nevertheless, and is stored again.
    may_recur: Callable[[bytes], bool] = field(default=lambda _: False, repr=False)
    share: float = 1.0  # of the limits that all signals share; beyond it, the rest is left to the other signals

    @property
    def is_idempotent(self) -> bool:
        return self.tables is None

    @property
    def http_path(self) -> str:
        return f"/v1/{self.name}"

    def validate(self, body: bytes, arrival: Arrival) -> ValidationResult:
        """Validate a request that is known to be protobuf and within the limits."""
        return self.conclude(body, self.check(body, arrival), arrival)

    def create_response(self, result: ValidationResult) -> Message:
        """Return the OTLP response, with a "partial success" if items were rejected or values repaired."""
        response = self.response_type()
        if result.message:
            partial_success = response.partial_success  # type: ignore[attr-defined]
            setattr(partial_success, self.rejected_field, result.rejected)
            partial_success.error_message = result.message
        return response
