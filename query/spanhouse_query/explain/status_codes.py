"""The status codes of HTTP and gRPC, and whom they blame."""

import re

# The names of the codes from 1 on.
_GRPC_CODES = (
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
)
_GRPC_NAMES = {code: name for number, name in enumerate(_GRPC_CODES, 1) for code in (str(number), name)}
_HTTP_ERROR = re.compile(r"[45][0-9][0-9]")

# The client or its library sets these, or a server whose client has left.
_WITHOUT_RESPONSE = {"", "499", "CANCELLED", "DEADLINE_EXCEEDED", "UNAVAILABLE"}
_GRPC_SERVER_ERRORS = {"UNKNOWN", "UNIMPLEMENTED", "INTERNAL", "DATA_LOSS"}


def parse_code(http: str, rpc: str) -> str:
    """Return an HTTP status from 400 on, or the name of a gRPC status other than OK, or else nothing."""
    return http if _HTTP_ERROR.fullmatch(http) else _GRPC_NAMES.get(rpc.upper(), "")


def is_response(code: str) -> bool:
    """Return whether the code of a failed call comes from the other end."""
    return code not in _WITHOUT_RESPONSE


def is_rejection(code: str) -> bool:
    """Return whether a code says that the request was wrong or not allowed."""
    return is_response(code) and not code.startswith("5") and code not in _GRPC_SERVER_ERRORS
