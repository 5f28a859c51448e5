"""Reference of the spans that count as requests, in plain Python (docs/reference/requests.md).

The argument `spans` has pairs of service and span.
"""

import math
from copy import deepcopy
from itertools import pairwise, takewhile

from opentelemetry.proto.trace.v1.trace_pb2 import Status

from tests.support.reference_peers import is_empty, operation
from tests.support.spans import CLIENT, CONSUMER, PRODUCER, SECOND, SERVER


def span_key(span):
    return span.trace_id, span.span_id


def find_nested_servers(spans):
    """Yield a list for each SERVER span within another request: the span, and its ancestors up to that request."""
    local = {(service, span_key(span)): span for service, span in spans if span.kind not in (CLIENT, PRODUCER)}
    for service, span in spans:
        chain = [span] if span.kind == SERVER else []
        while chain and chain[-1].kind != CONSUMER:
            parent = local.get((service, (span.trace_id, chain[-1].parent_span_id)))
            if parent is None:
                break
            chain.append(parent)
        while chain and not _is_entry(chain[-1]):
            chain.pop()
        if chain:
            pairs = takewhile(lambda pair: _is_within(*pair), pairwise(filter(_is_entry, chain)))
            outermost = [span, *(outer for _, outer in pairs)][-1]
            chain = chain[: chain.index(outermost) + 1]
        if len(chain) > 1:
            yield chain


def _is_within(span, outer):
    """Return whether a SERVER span is a part of an outer request, and has not only inherited its context."""
    is_step = not any(pair.key.startswith(("http.", "rpc.", "url.")) for pair in span.attributes)
    is_receiver = outer.kind in (SERVER, CONSUMER)
    is_during = _middle(span) <= outer.end_time_unix_nano or span.start_time_unix_nano <= _middle(outer)
    if is_step:
        return is_receiver or is_during
    return is_during and (is_receiver or _duration(span) >= _duration(outer) // 2)


def _duration(span):
    return span.end_time_unix_nano - span.start_time_unix_nano


def _middle(span):
    return (span.start_time_unix_nano + span.end_time_unix_nano) // 2


def with_nested_failures(spans):
    """Return the spans, with the status error for requests within which a SERVER span has failed."""
    chains = find_nested_servers(spans)
    failed = {span_key(chain[-1]) for chain in chains if chain[0].status.code == Status.STATUS_CODE_ERROR}
    return [(service, _with_error(span) if span_key(span) in failed else span) for service, span in spans]


def find_requests(spans, service):
    nested = {span_key(chain[0]) for chain in find_nested_servers(spans)}
    candidates = (span for name, span in with_nested_failures(spans) if name == service)
    entries = [span for span in candidates if _is_entry(span) and span_key(span) not in nested]
    entries = [span for span in entries if not is_idle(span)]
    first_day = min((_day(span) for span in entries if span.kind not in (CLIENT, PRODUCER)), default=math.inf)
    return [span for span in entries if span.kind not in (CLIENT, PRODUCER) or _day(span) < first_day]


def _day(span):
    return span.start_time_unix_nano // (86_400 * SECOND)


def is_idle(span):
    is_empty_poll = span.kind in (CLIENT, CONSUMER) and operation(span) == "receive" and is_empty(span)
    only_settles = span.kind == CONSUMER and operation(span) == "settle"
    return (is_empty_poll or only_settles) and span.status.code != Status.STATUS_CODE_ERROR


def _is_entry(span):
    return span.kind in (SERVER, CONSUMER) or not span.parent_span_id


def _with_error(span):
    copy = deepcopy(span)
    copy.status.code = Status.STATUS_CODE_ERROR
    return copy
