"""What a span and its parent on another host prove about their clocks.

A span that starts too early is evidence of a wrong clock. A span that starts late may just have waited, unless its
caller received its response.
"""

import math
import re
from typing import NamedTuple

from spanhouse_storage.semantics.conventions import (
    DESTINATION,
    HTTP_METHOD,
    HTTP_STATUS,
    MESSAGING_SYSTEM,
    RPC_STATUS,
    RPC_SYSTEM,
)

from spanhouse_query.traces.analysis.tree import Span, SpanTree

# Not 101, after which a stream begins, and not 202, which accepts work for later.
_FINAL_SUCCESS = re.compile(r"(?!202)[23]\d\d")
# Workflow engines and job queues connect a call such as `StartActivity` to the span that later does the work.
_STARTS_WORK = re.compile(
    r"(?<![a-z])(?:start|signal|schedule|enqueue|submit|dispatch|trigger|publish|send|emit|notif|subscribe)"
    r"|async|stream|oneway",
    re.IGNORECASE,
)


class OffsetLimits(NamedTuple):
    """Nanoseconds that can be added to the times of a span.

    earliest: it starts with its parent. latest: it starts at the end of its parent. fitting: it ends with its parent,
    which is likely, but a server can continue after its response. The last two are infinite if the span may have
    waited.
    """

    earliest: int
    fitting: float
    latest: float


def offset_limits(tree: SpanTree, index: int) -> OffsetLimits | None:
    """Return the possible offsets of a span that has a parent, or None if their order proves nothing."""
    parent, span = tree.spans[tree.parents[index]], tree.spans[index]
    earliest = parent.start - span.start
    if span.kind == "server":
        if _is_response(parent, span) and _count_servers(tree, tree.parents[index]) == 1:
            return OffsetLimits(earliest, parent.end - span.end, parent.end - span.start)
        return OffsetLimits(earliest, math.inf, math.inf)
    # A consumer can wait for a message before it is sent. Other spans can be backdated, such as the load of a page.
    if span.kind == "consumer" and span.end < parent.start:
        return OffsetLimits(earliest, math.inf, math.inf)
    return None


def _count_servers(tree: SpanTree, index: int) -> int:
    """Count the server spans of a call, up to 2. With several, as in a stream, it is unknown which one responded."""
    count = 0
    for child in tree.children[index]:
        count += tree.spans[child].kind == "server"
        if count > 1:
            break
    return count


def _is_response(client: Span, server: Span) -> bool:
    """Return whether a client span ended because this server span responded."""
    if client.kind != "client" or server.duration > client.duration or _has_failed(client):
        return False
    if server.follows_parent or _is_asynchronous(client) or _is_asynchronous(server):
        return False
    # The call went to a service that passed the work on, such as a task queue.
    if client.attribute(*RPC_SYSTEM) and server.attribute(*HTTP_METHOD) and not server.attribute(*RPC_SYSTEM):
        return False
    if status := client.attribute(*HTTP_STATUS):
        return bool(_FINAL_SUCCESS.fullmatch(status)) and server.attribute(*HTTP_STATUS) in ("", status)
    if client.attribute(*HTTP_METHOD) or (client.attribute(*RPC_STATUS) and server.attribute(*RPC_STATUS)):
        return server.attribute(*HTTP_STATUS) != "202"
    return not _STARTS_WORK.search(client.operation)


def _has_failed(client: Span) -> bool:
    """Recognize also timeouts and cancellations for which an instrumentation does not set the status."""
    if client.is_error or client.message or client.attribute("error.type"):
        return True
    return client.attribute(*RPC_STATUS) not in ("", "0", "OK")


def _is_asynchronous(span: Span) -> bool:
    return (
        bool(span.attribute(*MESSAGING_SYSTEM, *DESTINATION))
        or span.attribute("faas.trigger") not in ("", "http")
        or span.attribute(*RPC_SYSTEM) == "aws-api"
        or span.attribute("network.transport") == "udp"
    )
