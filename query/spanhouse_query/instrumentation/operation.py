"""The request or statement that a client or server span describes, in current and older semantic conventions."""

import re
from collections.abc import Mapping
from typing import Literal, NamedTuple

from spanhouse_storage.semantics.conventions import (
    DB_QUERY,
    DB_SYSTEM,
    HTTP_METHOD,
    HTTP_STATUS,
    MESSAGING_SYSTEM,
    MODEL_PROVIDER,
    OWN_ADDRESS,
    OWN_PORT,
    RPC_STATUS,
    SERVER_ADDRESS,
    SERVER_PORT,
    SERVER_SERVICE,
    URL,
    URL_PATH,
    first_value,
)

_KEYS = {
    "method": HTTP_METHOD,
    "url": URL,
    "path": (*URL_PATH, "http.path"),
    "host": ("server.address", "http.host", *SERVER_ADDRESS, *OWN_ADDRESS),
    "port": (*OWN_PORT, *SERVER_PORT),
    "peer": SERVER_SERVICE,
    "rpc_service": ("rpc.service",),
    "rpc_method": ("rpc.method",),
    "database": DB_SYSTEM,
    "statement": DB_QUERY,
    "model": ("gen_ai.request.model", *MODEL_PROVIDER),
    "broker": MESSAGING_SYSTEM,
    "error": ("error.type",),
    "rpc_status": RPC_STATUS,
    "status": (*HTTP_STATUS, "db.response.status_code"),
}
OPERATION_SQL = f"""mapApply((key, value) -> (key, substringUTF8(value, 1, 300)), mapFilter(
    (key, _) -> kind IN ('client', 'server') AND key IN {sum(_KEYS.values(), ())}, attributes))"""
"""SQL expression for the argument of `parse_operation`."""

_URL = re.compile(r"\w+://(?:[^/@]*@)?([^/?#]*)(.*)")
_HOST_AND_PORT = re.compile(r"(\[.*\]|[^:]*):(\d+)")


class Operation(NamedTuple):
    """What a span does, independent of the version of the semantic conventions.

    target: HTTP method and path, RPC method, statement or model.
    peer: the called service, or else the host.
    error: the type of its error.
    status: its HTTP, RPC or database status code.
    query: that of its URL.
    """

    protocol: Literal["", "http", "rpc", "database", "model", "messaging"] = ""
    target: str = ""
    host: str = ""
    port: str = ""
    peer: str = ""
    error: str = ""
    status: str = ""
    query: str = ""


def parse_operation(attributes: Mapping[str, str]) -> Operation:
    if not attributes:
        return Operation()

    def value(name: str) -> str:
        return first_value(attributes, _KEYS[name])

    host, port, path = value("host"), value("port"), value("path")
    if url := _URL.match(value("url")):
        host, path = url[1], url[2] or "/"
    if address := _HOST_AND_PORT.fullmatch(host):
        host, port = address.groups()
    path, _, query = path.partition("?")
    call = host, port, value("peer") or host, value("error"), value("rpc_status") or value("status"), query
    if value("broker"):
        return Operation("messaging", "", *call)
    if value("model"):
        return Operation("model", value("model"), *call)
    if value("database"):
        return Operation("database", value("statement"), *call)
    if value("rpc_method"):
        return Operation("rpc", f"{value('rpc_service')}/{value('rpc_method')}".lstrip("/"), *call)
    if value("method"):
        return Operation("http", path and f"{value('method')} {path}", *call)
    return Operation("", "", *call)
