"""Which codes of RPCs are failures, by the semantic conventions for gRPC, Connect, Dubbo and JSON-RPC."""

import pytest
import spanhouse_native
from spanhouse_storage.semantics.conventions import RPC_STATUS
from spanhouse_storage.semantics.span_columns import IMPLIED_FAILURE

from tests.support.spans import CLIENT, SERVER, request, segment, span

GRPC_CODES = """OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED
RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS
UNAUTHENTICATED""".split()  # noqa: SIM905 - a list would take a line for each
SERVER_FAILURES = {"UNKNOWN", "DEADLINE_EXCEEDED", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS"}


def has_failed(kind, attributes, status=0):
    item = span(kind=kind, attributes=attributes)
    item.status.code = status
    _, (row,) = spanhouse_native.read_spans(segment([request({"web": [item]}).SerializeToString()]))
    return bool(row.marks & IMPLIED_FAILURE)


@pytest.mark.parametrize("key", RPC_STATUS)
def test_server_fails_with_six_codes_and_client_with_all(key):
    for number, name in enumerate(GRPC_CODES):
        for code in (number, str(number), name, name.lower()):
            assert has_failed(SERVER, {key: code}) == (name in SERVER_FAILURES), code
            assert spanhouse_native.has_request_failed({key: str(code)}) == (name in SERVER_FAILURES), code
            assert has_failed(CLIENT, {key: code}) == (name != "OK"), code


@pytest.mark.parametrize(
    ("attributes", "server", "client"),
    [
        ({"rpc.connect_rpc.error_code": "canceled"}, False, True),
        ({"rpc.system.name": "dubbo", "rpc.status_code": "SERVER_THREADPOOL_EXHAUSTED_ERROR"}, True, True),
        ({"rpc.system.name": "jsonrpc", "rpc.status_code": "-32601"}, True, True),
        ({"rpc.system": "jsonrpc", "rpc.jsonrpc.error_code": 5}, True, True),
        ({"rpc.system": "jsonrpc"}, False, False),
        ({"rpc.status_code": "200"}, False, False),
        ({"rpc.status_code": "NOT_FOUND", "error.type": "NOT_FOUND"}, False, True),
    ],
)
def test_codes_of_other_systems(attributes, server, client):
    assert (has_failed(SERVER, attributes), has_failed(CLIENT, attributes)) == (server, client)


def test_status_decides_before_the_code():
    assert not has_failed(SERVER, {"rpc.status_code": "UNAVAILABLE"}, status=1)
