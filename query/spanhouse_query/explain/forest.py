"""The requests of the baseline and the window as trees of spans."""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls.groups import Integers, group_rows, number_values
from spanhouse_calls.spans import DATABASE, EXTERNAL, Kind
from spanhouse_storage.columns import Flags
from spanhouse_storage.semantics.span_columns import CONNECT_NAME, MIN_STREAM_DURATION
lazy from spanhouse_native import is_rejection

from spanhouse_query.explain.own_time import measure_own_times
from spanhouse_query.explain.question import Question
from spanhouse_query.explain.sample import Sample, Spans
from spanhouse_query.traces.statistics import Floats

_MAX_EXAMPLES = 3
_RENEWAL_CODES = ("CANCELLED", "DEADLINE_EXCEEDED")
_MAX_MINOR_SHARE = 1 / 3
# Libraries for Python, Node.js, Go and Java give such names to the span that takes a connection.
_CONNECT = re.compile(CONNECT_NAME)


@dataclass(frozen=True)
class Forest:
    """The spans of the examined requests. Each array has a value for each span.

    names: the texts of service, name, peer and events. in_window: False in the baseline. trace: a number for each
    trace and range. parent: index of the parent, -1 for a request. request: index of the span's request.
    is_main: whether the span is a request that a client waits for, unlike a consumer or a span whose parent is lost.
    has_orphan: whether the span's trace has a root, and also a span whose parent is missing.
    own_time: duration without children. weight: own times, multiplied by this, add up to their request's duration.
    """

    spans: Spans
    names: Sequence[str]
    in_window: Flags
    trace: Integers
    parent: Integers
    request: Integers
    is_main: Flags
    has_orphan: Flags
    own_time: Floats
    weight: Floats

    @cached_property
    def is_request(self) -> Flags:
        """Whether a span begins the work of its service. Unlike `request`, this includes the called services."""
        spans = self.spans
        return np.asarray((self.parent < 0) | spans.is_incoming | (spans.service != spans.service[self.parent]))

    @cached_property
    def own_request(self) -> Integers:
        """The request of a span in its own service."""
        return _climb(np.where(self.is_request, -1, self.parent), np.ones(len(self.parent)))[0]

    @cached_property
    def title(self) -> Integers:
        """The name of a span, or of a request its route or GraphQL operation."""
        spans, title = self.spans, self.spans.name.astype(np.int64)
        naming = np.flatnonzero(spans.request_name)
        # The last assignment counts, which is that of the first operation within a request.
        naming = naming[np.lexsort((-spans.start[naming], ~self.is_request[naming]))]
        title[self.own_request[naming]] = spans.request_name[naming]
        return title

    @cached_property
    def has_several_requests(self) -> Flags:
        """Whether the requests of a service have several names, by the index of its name."""
        service = self.spans.service[self.is_request]
        return np.bincount(service[group_rows(service, self.title[self.is_request])[1]], minlength=len(self.names)) > 1

    @cached_property
    def common_name(self) -> Integers:
        """The title of a span plus one, or 0 if a range has it in less than two traces.

        So spans with ids in their names, and those that were renamed, can be compared together.
        """
        group, first = group_rows(self.spans.service, self.title)
        traces = self.count_by_range(group, np.ones(len(group), bool), len(first))[0]
        is_common = (traces.min(axis=1) >= 2) | self.in_window.all()
        return np.where(is_common[group], self.title + 1, 0)

    @cached_property
    def operation(self) -> Integers:
        """A number for each service, request, common name and kind. Frameworks give one name to all handlers."""
        return group_rows(self.spans.service, self.common_name[self.own_request], self.common_name, self.spans.kind)[0]

    @cached_property
    def is_minor_step(self) -> Flags:
        """Whether an operation usually takes a small part of its requests. A handler, in contrast, stands for them."""
        is_usual = ~self.in_window | self.in_window.all()
        times = np.bincount(self.operation, self.spans.duration * is_usual)[self.operation]
        return np.asarray(times < _MAX_MINOR_SHARE * times[self.own_request])

    @cached_property
    def callee(self) -> Integers:
        """For a client span, the index of the span that it called; otherwise -1."""
        spans, child = self.spans, np.flatnonzero(self.parent >= 0)
        child = child[spans.kind[self.parent[child]] == Kind.CLIENT]
        callee = np.full(len(spans), -1)
        is_remote = spans.service[child] != spans.service[self.parent[child]]
        for is_called in (is_remote, spans.kind[child] == Kind.SERVER):
            callee[self.parent[child[is_called]]] = child[is_called]
        return callee

    @cached_property
    def calls_peer(self) -> Flags:
        """Whether a span calls a database, queue or host that answered without a span, or did not answer.

        The call may have internal spans, such as one that opens the connection.
        """
        spans = self.spans
        # The peer of a consumer is where its work comes from.
        is_internal_call = (spans.kind < Kind.SERVER) & (spans.peer_type > 0)
        is_caller = np.isin(spans.kind, (Kind.CLIENT, Kind.PRODUCER)) | is_internal_call
        is_call = is_caller | self.is_request | (spans.kind >= Kind.SERVER)
        return np.asarray(is_caller & ~self.is_above(is_call))

    @cached_property
    def takes_connection(self) -> Flags:
        is_database_call = self.calls_peer & (self.spans.peer_type == DATABASE)
        return np.asarray(is_database_call & self._test_names(self.spans.name, _CONNECT.fullmatch))

    @cached_property
    def called(self) -> Integers:
        """The name of the node that a span calls, or else of its own service."""
        has_peer = self.calls_peer & (self.spans.peer_type > 0)
        return np.where(has_peer, self.spans.peer, self.spans.service[self.step]).astype(np.int64)

    @cached_property
    def step(self) -> Integers:
        """The span that names what a span does: the called span for a call, otherwise itself."""
        return np.where(self.callee >= 0, self.callee, np.arange(len(self.callee)))

    @cached_property
    def kind_of_step(self) -> Integers:
        """A number for each operation and peer of a span's step. Calls to all hosts may have the name GET."""
        return group_rows(self.spans.service, self.common_name, self.called)[0][self.step]

    @cached_property
    def entry(self) -> Integers:
        """The nearest server span at or above a span, or else its request."""
        return _climb(np.where(self.spans.kind == Kind.SERVER, -1, self.parent), np.ones(len(self.parent)))[0]

    @cached_property
    def rejects(self) -> Flags:
        """Whether a server span has a status that blames the request, such as 401. This is no error of the server."""
        return np.asarray((self.spans.kind == Kind.SERVER) & self._test_names(self.spans.code, is_rejection))

    @cached_property
    def fails(self) -> Flags:
        """Whether a span has failed or rejects its request.

        This leaves out operations that fail harmlessly in most traces of the baseline, and internal spans whose error
        only repeats that of a call or a rejection.
        """
        spans = self.spans
        is_repeated = self.is_below(self.calls_peer) | (self.rejects[self.entry] & (spans.kind < Kind.SERVER))
        error = (spans.error & ~is_repeated) | self.rejects
        is_harmless = error & ~error[self.request]
        group, first = group_rows(self.operation, self.called)
        harmless, _ = self.count_by_range(group, is_harmless, len(first))
        traces, _ = self.count_by_range(group, ~self.in_window, len(first))
        is_unusual = 2 * harmless[:, 0] <= traces[:, 0]
        return np.asarray(error & is_unusual[group])

    @cached_property
    def has_failure(self) -> Flags:
        """Whether a span, or one below it, has failed."""
        return np.asarray(self.fails | self.is_above(self.fails))

    @cached_property
    def is_origin(self) -> Flags:
        """Whether a span has failed, and none below it has."""
        return np.asarray(self.fails & ~self.is_above(self.fails))

    @cached_property
    def count_in_common_mix(self) -> Floats:
        """The spans that a span represents if both ranges have the same shares of the requested operations."""
        cell = 2 * self.operation[self.request] + self.in_window
        counts = np.bincount(cell, self.spans.count * (self.parent < 0), 2 * int(self.operation.max()) + 2)
        shares = counts.reshape(-1, 2) / np.maximum(counts.reshape(-1, 2).sum(axis=0), 1e-9)
        factors = np.maximum(shares.min(axis=1, keepdims=True) / np.maximum(shares, 1e-12), 1e-3)
        return np.asarray(self.spans.count * factors.ravel()[cell])

    @cached_property
    def holes(self) -> Integers:
        """The signs of lost spans in a span's trace: an orphan, and successful calls without their server span."""
        was_answered = (self.callee >= 0) & ~self.in_window
        is_answered = np.where(
            self.spans.peer_type > 0,
            np.isin(self.called, self.called[was_answered]),
            np.isin(self.operation, self.operation[was_answered]),
        )
        is_unanswered = self.calls_peer & is_answered & ~self.spans.error
        return np.asarray(np.bincount(self.trace, is_unanswered)[self.trace].astype(np.int64) + self.has_orphan)

    @cached_property
    def is_sampled(self) -> Flags:
        return np.asarray(self.spans.count > 0)

    @cached_property
    def nodes(self) -> set[str]:
        """The names of all services and peers."""
        indexes = np.union1d(self.spans.service, self.spans.peer[self.calls_peer])
        return {self.names[index] for index in indexes.tolist()} - {""}

    def service_of(self, span: int) -> str:
        return self.names[int(self.spans.service[span])]

    def name_of(self, span: int) -> str:
        return self.names[int(self.spans.name[span])]

    def peer_of(self, span: int) -> str:
        return self.names[int(self.spans.peer[span])]

    def _test_names(self, indexes: NDArray[np.uint32], test: Callable[[str], object]) -> Flags:
        distinct, inverse = number_values(indexes.astype(np.int64), len(self.names))
        return np.array([bool(test(self.names[index])) for index in distinct.tolist()])[inverse]

    def is_above(self, flags: Flags) -> Flags:
        """Return for each span whether a span below it has the flag."""
        above, spans = np.zeros(len(flags), bool), np.flatnonzero(flags)
        position = np.empty(len(flags), np.int64)
        while len(spans):
            spans = self.parent[spans]
            spans = spans[(spans >= 0) & ~above[spans]]
            position[spans] = np.arange(len(spans))  # removes repetitions without sorting
            spans = spans[position[spans] == np.arange(len(spans))]
            above[spans] = True
        return above

    def is_below(self, flags: Flags) -> Flags:
        return _has_ancestor(self.parent, flags)

    def first_origins(self, flags: Flags) -> Integers:
        """Return for each trace the span that ends first among those with the flag and without it below them."""
        origins = np.flatnonzero(flags & ~self.is_above(flags))
        origins = origins[np.argsort((self.spans.start + self.spans.duration)[origins])]
        return np.asarray(origins[np.unique(self.trace[origins], return_index=True)[1]])

    def count_by_range(self, group: Integers, is_counted: Flags, groups: int) -> tuple[Integers, Floats]:
        """Return the stored and the represented traces with a counted span, for each group and range."""
        return self.count_spans_by_range(np.flatnonzero(is_counted), group[is_counted], groups)

    def count_spans_by_range(self, spans: Integers, group: Integers, groups: int) -> tuple[Integers, Floats]:
        """Count like `count_by_range`. group: for each of the spans, which may occur several times."""
        rows = group_rows(group, self.trace[spans])[1]
        cell = 2 * group[rows] + self.in_window[spans[rows]]
        weights = np.bincount(cell, self.spans.count[spans[rows]], 2 * groups).astype(np.float64)
        return np.bincount(cell, minlength=2 * groups).reshape(-1, 2), weights.reshape(-1, 2)

    def count_traces(self, spans: Integers | Flags) -> int:
        return int(np.count_nonzero(np.bincount(self.trace[spans])))

    def trace_ids(self, spans: Integers) -> list[str]:
        """Return the ids of the first three traces of some spans."""
        first = np.sort(np.unique(self.trace[spans], return_index=True)[1])[:_MAX_EXAMPLES]
        return [self.spans.trace_id[span].tobytes().hex() for span in spans[first]]


def build_forest(before: Sample, after: Sample, names: Sequence[str], question: Question, settled: int) -> Forest:
    """Arrange two samples as trees. settled: requests that end later are left out, because spans may be missing."""
    # A trace can be in both samples, and must not connect them.
    later = after.spans
    later = replace(later, trace=~later.trace, key=~later.key, parent_key=~later.parent_key * (later.parent_key != 0))
    spans = Spans.joined([before.spans, later])
    in_window = np.arange(len(spans)) >= len(before.spans)
    is_complete = np.concatenate([_starts_in_reach(before), _starts_in_reach(after)])
    is_complete &= spans.start + spans.duration <= settled
    rows = _find_distinct(spans.key + spans.kind)  # A sender that retries may store a span twice.
    spans, in_window, is_complete = spans[rows], in_window[rows], is_complete[rows]

    parent = _find_parents(spans)
    spans = _shorten_streams(_name_answering_services(spans, parent), parent, names)
    is_root = (parent < 0) & (spans.parent_key == 0)
    is_orphan = (parent < 0) & (spans.parent_key != 0)
    has_orphan = np.isin(spans.trace, np.intersect1d(spans.trace[is_root], spans.trace[is_orphan]))
    is_candidate = spans.is_selected if question.services else spans.is_selected & (parent < 0)
    is_covered = _has_ancestor(parent, is_candidate)
    is_outermost = is_candidate & ~is_covered
    is_lost = is_orphan & (spans.kind != Kind.SERVER) & ~spans.is_incoming
    # Nobody waits for a consumer, so its spans are a request of their own.
    is_consumer = (spans.kind == Kind.CONSUMER) & (spans.parent_key != 0)
    if question.services:
        is_detached = is_consumer & is_covered
        is_main = is_outermost & (~is_lost | is_consumer)
    else:
        is_detached = is_consumer & spans.is_selected
        is_main = is_outermost & ~is_lost & ~is_detached
    # The HTTP request of an MCP operation is beside the operation, whereas a batch contains its messages.
    is_main &= ~(spans.is_repeated & (spans.kind == Kind.SERVER))
    is_main &= ~spans.is_stream
    is_request = is_outermost | is_detached
    parent = np.where(is_request | is_consumer, -1, parent)

    top, _ = _climb(parent, np.ones(len(parent)))
    rows = np.flatnonzero((is_request & is_complete)[top])
    index = np.full(len(parent) + 1, -1)
    index[rows] = np.arange(len(rows))
    spans, parent = spans[rows], index[parent[rows]]
    is_leaf = np.bincount(parent[parent >= 0], minlength=len(rows)) == 0
    own_time, factor = measure_own_times(spans, parent, is_leaf)
    request, weight = _climb(parent, factor)
    trace = np.unique(spans.trace, return_inverse=True)[1]
    return Forest(
        spans, names, in_window[rows], trace, parent, request, is_main[rows], has_orphan[rows], own_time, weight
    )


def _name_answering_services(spans: Spans, parent: Integers) -> Spans:
    """Replace each address by the service that has answered all other calls to it, as for the IP address of a pod."""
    is_call = spans.peer_type == EXTERNAL
    servers = np.flatnonzero((spans.kind == Kind.SERVER) & (parent >= 0) & is_call[parent])
    servers = servers[group_rows(spans.peer[parent[servers]], spans.service[servers])[1]]
    addresses, first, services = np.unique(spans.peer[parent[servers]], return_index=True, return_counts=True)
    names = np.arange(spans.peer.max() + 1, dtype=np.uint32)
    names[addresses[services == 1]] = spans.service[servers[first[services == 1]]]
    return replace(spans, peer=np.where(is_call, names[spans.peer], spans.peer))


def _shorten_streams(spans: Spans, parent: Integers, names: Sequence[str]) -> Spans:
    """Give both spans of a stream no duration, and no error if it was renewed (docs/reference/service-map.md)."""
    servers = np.flatnonzero((spans.kind == Kind.SERVER) & (parent >= 0) & (spans.kind[parent] == Kind.CLIENT))
    clients, is_stream = parent[servers], spans.is_stream.copy()
    is_stream[servers] = is_stream[clients] = is_stream[servers] | is_stream[clients]
    renewal_codes = [index for index, name in enumerate(names) if name in _RENEWAL_CODES]
    has_ended_well = ~spans.error | np.isin(spans.code, renewal_codes)
    has_ended_well[clients] = has_ended_well[servers]
    is_renewed = is_stream & has_ended_well & (spans.duration >= MIN_STREAM_DURATION)
    return replace(spans, is_stream=is_stream, duration=spans.duration * ~is_stream, error=spans.error & ~is_renewed)


def _find_distinct(keys: NDArray[np.uint64]) -> Integers:
    """Return one index for each key. `np.unique` finds the first one, for which it needs a slow, stable sort."""
    order = np.argsort(keys)
    is_new: Flags = np.ones(len(keys), bool)
    is_new[1:] = np.diff(keys[order]) != 0
    return order[is_new]


def _starts_in_reach(sample: Sample) -> Flags:
    """Return for each span whether all its time was read. A very long one may have children that were not."""
    start, end = sample.spans.start, sample.spans.start + sample.spans.duration
    is_read = np.zeros(len(start), bool)
    for slice_ in sample.plan.slices:
        is_read |= (start >= slice_.reach.start) & (end <= slice_.reach.end)
    return is_read


def _find_parents(spans: Spans) -> Integers:
    """Return the index of each span's parent, or -1 if it is missing or the parents form a cycle."""
    order = np.argsort(spans.key)
    by_parent = np.argsort(spans.parent_key)  # Searches in ascending order stay in the processor's cache.
    parent = np.empty_like(order)
    parent[by_parent] = order[np.searchsorted(spans.key[order][:-1], spans.parent_key[by_parent])]
    parent = np.where(spans.key[parent] == spans.parent_key, parent, -1)
    top, _ = _climb(parent, np.ones(len(parent)))
    parent[top[parent[top] >= 0]] = -1
    return parent


def _has_ancestor(parent: Integers, flags: Flags) -> Flags:
    _, product = _climb(parent, np.where(flags[parent] & (parent >= 0), 0.0, 1.0))
    return np.asarray(product == 0)


def _climb(parent: Integers, factor: Floats) -> tuple[Integers, Floats]:
    """Return the top of each span's tree, and the product of the factors on the way. Each round doubles the step."""
    top = np.where(parent >= 0, parent, np.arange(len(parent)))
    product = np.where(parent >= 0, factor, 1)
    for _ in range(len(parent).bit_length()):
        if (parent[top] < 0).all():
            break
        top, product = top[top], product * product[top]
    return top, product
