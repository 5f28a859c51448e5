"""The requests of a trace file, as the store would have them."""

import re
from collections.abc import Iterator
from functools import lru_cache, partial

from spanhouse_storage.ingest.frame import encode_frame
from spanhouse_storage.semantics.conventions import DB_QUERY
from spanhouse_storage.semantics.span_columns import IMPLIED_FAILURE
lazy from spanhouse_native import read_spans

from spanhouse_query.filters.literals import KINDS, STATUSES
from spanhouse_query.traces.calls import CALL_ATTRIBUTES, find_call
from spanhouse_query.traces.diff.requests import (
    Request,
    RequestSet,
    SpanRecord,
    Work,
    collect_requests,
    describe_work,
    name_request,
)
from spanhouse_query.traces.normalization import normalize

# Python's own engine is several times as fast as the binding of RE2. It can be slow for a text that is made to be, so
# it is only for the user's own files.
_normalize = partial(normalize, replace=partial(re.sub, flags=re.ASCII))
# With zeros for the values that comparisons and lists have, most statements are equal, and are normalized only once.
_PLAIN_VALUE = re.compile(r"([=(,] ?)(?:\d+|'[\w@.:-]*')(?=[ ,);]|$)", re.ASCII)


def read_requests(otlp_request: bytes) -> RequestSet:
    return collect_requests(_read_records(otlp_request))


def _read_records(otlp_request: bytes) -> Iterator[SpanRecord]:
    resource_rows, rows = read_spans(encode_frame("", 0, otlp_request))
    resources = {resource_id: dict(pairs) for resource_id, _, (pairs, _), _, _ in resource_rows}
    rows.reverse()
    while rows:
        row = rows.pop()  # frees its memory
        kind, pairs, trace_id = KINDS[row.kind], row.attributes[0], row.trace_id
        request = None
        if row.is_request or kind == "server":
            name = name_request(row.name, row.request)
            request = Request(
                row.service, name, trace_id, row.start, row.duration, dict(pairs), resources[row.resource_id]
            )
            pairs = []
        work = _describe_work(kind, row.name, row.peer, _select_attributes(pairs))
        has_failed = STATUSES[row.status] == "error" or bool(row.marks & IMPLIED_FAILURE)
        ids = trace_id, row.span_id, row.parent_span_id
        yield SpanRecord(*ids, row.service, kind, row.duration, has_failed, work, row.is_request, request)


def _select_attributes(pairs: list[tuple[str, str]]) -> tuple[tuple[str, str], ...]:
    selected = (pair for pair in pairs if pair[0] in CALL_ATTRIBUTES)
    return tuple((key, _PLAIN_VALUE.sub(r"\g<1>0", value) if key in DB_QUERY else value) for key, value in selected)


@lru_cache(maxsize=10_000)
def _describe_work(kind: str, name: str, peer: str, pairs: tuple[tuple[str, str], ...]) -> Work:
    return describe_work(kind, name, find_call(kind, peer, dict(pairs), _normalize))
