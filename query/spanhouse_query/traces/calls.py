"""The status code, peer, statement and path of the spans of a trace, which tell calls with the same name apart.

The peer comes from attributes, because the spans of a file have no stored peer.
"""

import re
from collections.abc import Iterable, Mapping
from functools import cache
from typing import NamedTuple

import orjson
from anyio import to_thread
from spanhouse_storage.span_columns import START_NS

from spanhouse_query.filters.literals import KINDS
from spanhouse_query.filters.values import Bindings
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.database_tags import CALL_KEYS, NAMESPACE_KEYS, SYSTEM_SQL, find_system
from spanhouse_query.traces.extent import MAX_SPANS, TraceExtent
from spanhouse_query.traces.merged_spans import needs_merging, read_spans
from spanhouse_query.traces.normalization import (
    COLLECTION_KEYS,
    DOCUMENTS,
    MAX_LENGTH,
    TEXT_KEYS,
    normalize,
    normalize_sql,
)
from spanhouse_query.traces.stored_spans import StoredSpan

# A failed call of gRPC can also have the HTTP status 200.
_PROTOCOLS = {
    "rpc.grpc.status_code": "gRPC",
    "rpc.response.status_code": "RPC",
    "rpc.status_code": "RPC",
    "http.response.status_code": "HTTP",
    "http.status_code": "HTTP",
}
_NAME_KEYS = (
    "messaging.destination.template",
    "messaging.destination.name",
    "messaging.destination",
    "service.peer.name",
    "peer.service",
)
# Not the address of the connection, which can change between the attempts of one call.
_HOST_KEYS = ("server.address", "net.peer.name", "peer.hostname")
_PORT_KEYS = ("server.port", "net.peer.port")
_URL_KEYS = ("url.full", "http.url")
_PATH_KEYS = ("url.path", "http.target")
_OTHER_PEER_KEYS = ("http.host", "rpc.service", "upstream_cluster")
_KEYS = (
    *(*_PROTOCOLS, *_NAME_KEYS, *_HOST_KEYS, *_PORT_KEYS, *_URL_KEYS, *_PATH_KEYS, *_OTHER_PEER_KEYS),
    *(*CALL_KEYS, *NAMESPACE_KEYS, *COLLECTION_KEYS),
)
_MAX_VALUE_LENGTH = 256
# Python normalizes a statement far more slowly than ClickHouse, which in turn needs long to plan the query.
_MAX_SPANS_IN_PYTHON = 100
_URL = re.compile(r"[\w+.-]+://(?:[^/?#]*@)?(?P<host>[^/?#]*)(?P<path>[^?#]*)")


class Call(NamedTuple):
    """What a span called, and the response. Texts that it lacks are empty.

    served_path: the path that a SERVER span has answered. It only tells retries from other requests.
    """

    status_code: str = ""
    peer: str = ""
    statement: str = ""
    path: str = ""
    served_path: str = ""


NO_CALL = Call()
type Calls = Mapping[str, Call]
"""Calls by span id."""


def calls_sql(where: str, bind: Bindings) -> str:
    """Return an SQL query for the ids of the spans with the same kind, attributes and normalized statement."""

    def first(keys: Iterable[str]) -> str:
        values = ", ".join(f"attributes['{key}']" for key in keys)
        return f"arrayFirst(v -> v != '', [{values}])"

    return f"""
SELECT groupArray(lower(hex(span_id))), kind, pairs, {normalize_sql("text", "system", bind)} AS statement
FROM
(
    SELECT
        span_id, kind, {SYSTEM_SQL} AS system,
        toValidUTF8(substringUTF8({first(TEXT_KEYS)}, 1, {MAX_LENGTH})) AS text,
        arrayMap(
            key -> (key::String, substringUTF8(attributes[key], 1, {_MAX_VALUE_LENGTH})),
            arrayFilter(key -> key IN {_KEYS}, mapKeys(attributes))
        ) AS pairs
    FROM spans_v2
    WHERE {where}
    ORDER BY {START_NS}
    LIMIT {MAX_SPANS}
)
WHERE text != '' OR notEmpty(pairs)
GROUP BY kind, pairs, statement
"""


async def read_calls(context: RequestContext, extent: TraceExtent) -> Calls:
    """Return the calls of one stored trace."""
    if extent.spans <= _MAX_SPANS_IN_PYTHON or await needs_merging(context, extent):
        return await to_thread.run_sync(calls_of, await read_spans(context, extent))
    bind = Bindings()
    sql = extent.with_copies(calls_sql(extent.where, bind))
    lines = await context.reader.json_lines(sql, **extent.parameters, **bind.parameters)
    return await to_thread.run_sync(_parse_calls, lines)


def _parse_calls(lines: Iterable[bytes]) -> Calls:
    calls: dict[str, Call] = {}
    for span_ids, kind, pairs, statement in map(orjson.loads, lines):
        calls |= dict.fromkeys(span_ids, _describe(kind, dict(pairs), statement))
    return calls


def calls_of(spans: Iterable[StoredSpan]) -> Calls:
    """Return the same as `read_calls` for complete spans."""
    calls, normalize_once = {}, cache(normalize)
    for span in spans:
        attributes = dict(span.attributes.pairs)
        statement = normalize_once(_first(attributes, TEXT_KEYS)[:MAX_LENGTH], find_system(attributes))
        values = {key: value[:_MAX_VALUE_LENGTH] for key, value in attributes.items()}
        calls[span.span_id] = _describe(KINDS[span.kind], values, statement)
    return calls


def _describe(kind: str, attributes: Mapping[str, str], statement: str) -> Call:
    # The query of a document store need not name its collection.
    if find_system(attributes) in DOCUMENTS.systems:
        statement = f"{_first(attributes, COLLECTION_KEYS)} {statement}".strip()
    if kind in ("server", "consumer"):
        return Call(status_code_of(attributes), "", statement, served_path=path_of(attributes))
    return Call(status_code_of(attributes), _peer(attributes), statement, path_of(attributes))


def status_code_of(attributes: Mapping[str, str]) -> str:
    """Return a text such as `HTTP 429`, or an empty one."""
    return next((f"{protocol} {attributes[key]}" for key, protocol in _PROTOCOLS.items() if attributes.get(key)), "")


def path_of(attributes: Mapping[str, str]) -> str:
    """Return the path of a request without its query, which can contain secrets."""
    url = _URL.match(_first(attributes, _URL_KEYS))
    return url["path"] if url else _first(attributes, _PATH_KEYS).partition("?")[0]


def _peer(attributes: Mapping[str, str]) -> str:
    if name := _first(attributes, _NAME_KEYS):
        return name
    address = _first(attributes, _HOST_KEYS)
    if address and (port := _first(attributes, _PORT_KEYS)) not in ("", "80", "443"):
        address += f":{port}"
    if not address and (url := _URL.match(_first(attributes, _URL_KEYS))):
        address = url["host"]
    database = ":".join(filter(None, (find_system(attributes), _first(attributes, NAMESPACE_KEYS))))
    return "@".join(filter(None, (database, address))) or _first(attributes, _OTHER_PEER_KEYS)


def _first(attributes: Mapping[str, str], keys: Iterable[str]) -> str:
    return next(filter(None, map(attributes.get, keys)), "")
