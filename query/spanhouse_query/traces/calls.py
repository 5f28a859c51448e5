"""The status code, peer, statement and path of the spans of a trace, which tell calls with the same name apart."""

import re
from collections.abc import Callable, Iterable, Mapping
from functools import cache
from typing import NamedTuple

import orjson
from anyio import to_thread
from spanhouse_calls.qualified_names import without_qualifier
from spanhouse_storage.semantics.conventions import (
    DB_COLLECTION,
    HTTP_STATUS,
    RPC_STATUS,
    SERVER_ADDRESS,
    SERVER_PORT,
    SERVER_SERVICE,
    URL,
    URL_PATH,
    first_value,
)
from spanhouse_storage.semantics.span_columns import START_NS, first_attribute

from spanhouse_query.filters.literals import KINDS
from spanhouse_query.filters.values import Bindings
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.database_tags import CALL_KEYS, SYSTEM_SQL, find_system
from spanhouse_query.traces.extent import MAX_SPANS, TraceExtent
from spanhouse_query.traces.merged_spans import needs_merging, read_spans
from spanhouse_query.traces.normalization import DOCUMENTS, MAX_LENGTH, TEXT_KEYS, normalize, normalize_sql
from spanhouse_query.traces.stored_spans import StoredSpan

# A failed call of gRPC can also have the HTTP status 200.
_PROTOCOLS = {key: "gRPC" if "grpc." in key else "RPC" for key in RPC_STATUS} | dict.fromkeys(HTTP_STATUS, "HTTP")
_KEYS = (*_PROTOCOLS, *SERVER_ADDRESS, *SERVER_PORT, *URL, *URL_PATH, *CALL_KEYS, *DB_COLLECTION)
_MAX_VALUE_LENGTH = 256
# Python normalizes a statement far more slowly than ClickHouse, which in turn needs long to plan the query.
_MAX_SPANS_IN_PYTHON = 100
CALL_ATTRIBUTES = frozenset((*_KEYS, *TEXT_KEYS, *SERVER_SERVICE))
"""The attributes that `find_call` needs."""
CALL_COLUMNS_SQL = f"""{SYSTEM_SQL} AS system,
    toValidUTF8(substringUTF8({first_attribute(TEXT_KEYS)}, 1, {MAX_LENGTH})) AS text,
    arrayMap(
        key -> (key::String, substringUTF8(attributes[key], 1, {_MAX_VALUE_LENGTH})),
        arrayFilter(key -> key IN {_KEYS}, mapKeys(attributes))
    ) AS pairs"""
"""The arguments of `normalize_sql`, and the attributes that `describe_call` needs."""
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
    """Return an SQL query for the ids of the spans with the same kind, peer, attributes and normalized statement."""
    return f"""
SELECT groupArray(lower(hex(span_id))), kind, peer, pairs, {normalize_sql("text", "system", bind)} AS statement
FROM
(
    SELECT span_id, kind, peer, {CALL_COLUMNS_SQL}
    FROM spans_v2
    WHERE {where}
    ORDER BY {START_NS}
    LIMIT {MAX_SPANS}
)
WHERE text != '' OR peer != '' OR notEmpty(pairs)
GROUP BY kind, peer, pairs, statement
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
    for span_ids, kind, peer, pairs, statement in map(orjson.loads, lines):
        calls |= dict.fromkeys(span_ids, describe_call(kind, peer, dict(pairs), statement))
    return calls


def calls_of(spans: Iterable[StoredSpan]) -> Calls:
    """Return the same as `read_calls` for complete spans."""
    normalize_once = cache(normalize)
    return {
        span.span_id: find_call(KINDS[span.kind], span.peer, dict(span.attributes.pairs), normalize_once)
        for span in spans
    }


def find_call(kind: str, peer: str, attributes: Mapping[str, str], normalizer: Callable[[str, str], str]) -> Call:
    statement = normalizer(first_value(attributes, TEXT_KEYS)[:MAX_LENGTH], find_system(attributes))
    return describe_call(kind, peer, {key: value[:_MAX_VALUE_LENGTH] for key, value in attributes.items()}, statement)


def describe_call(kind: str, peer: str, attributes: Mapping[str, str], statement: str) -> Call:
    # The query of a document store need not name its collection.
    if find_system(attributes) in DOCUMENTS.systems:
        statement = f"{first_value(attributes, DB_COLLECTION)} {statement}".strip()
    if kind in ("server", "consumer"):
        return Call(status_code_of(attributes), "", statement, served_path=path_of(attributes))
    return Call(status_code_of(attributes), _show_peer(peer, attributes), statement, path_of(attributes))


def status_code_of(attributes: Mapping[str, str]) -> str:
    """Return a text such as `HTTP 429`, or an empty one."""
    return next((f"{protocol} {attributes[key]}" for key, protocol in _PROTOCOLS.items() if attributes.get(key)), "")


def path_of(attributes: Mapping[str, str]) -> str:
    """Return the path of a request without its query, which can contain secrets."""
    url = _URL.match(first_value(attributes, URL))
    return url["path"] if url else first_value(attributes, URL_PATH).partition("?")[0]


def _show_peer(stored_peer: str, attributes: Mapping[str, str]) -> str:
    """Return the name of a peer. That of a host gets its port, behind which another program may listen."""
    peer = without_qualifier(stored_peer).removesuffix("@")[:_MAX_VALUE_LENGTH]
    address, port = first_value(attributes, SERVER_ADDRESS), first_value(attributes, SERVER_PORT)
    if not address and (url := _URL.match(first_value(attributes, URL))):
        address, _, port = url["host"].rpartition(":")
    host = address.strip("[]")
    if port in ("", "80", "443") or not host or peer.rpartition("@")[2] != host:
        return peer
    return f"{peer.removesuffix(host)}{address}:{port}"
