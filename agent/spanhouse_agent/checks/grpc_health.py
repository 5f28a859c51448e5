"""The check `grpc`, which calls the standard health service.

It speaks HTTP/2 on a connection of the agent, because grpcio resolves names itself and would ignore `targets`.
"""

from __future__ import annotations

from dataclasses import dataclass, field

import h2.connection
import h2.events
import h2.exceptions
from google.protobuf.message import DecodeError
from google.protobuf.wrappers_pb2 import Int32Value, StringValue

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import Connection, format_endpoint, parse_endpoint
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.files import insert_secrets
from spanhouse_agent.checks.http import require_valid_header
from spanhouse_agent.checks.route import connect

_STREAM = 1
_PREFIX_BYTES = 5  # whether a message is compressed, and its size
_MAX_RESPONSE_BYTES = 60_000  # less than the first window of HTTP/2
_FRAME_HEADER_BYTES = 9  # they begin with the size in three bytes, and the type
_GOAWAY = 7
_SERVING = 1
_HEALTH_STATES = {0: "UNKNOWN", 2: "NOT_SERVING", 3: "SERVICE_UNKNOWN"}
_ERRORS = {
    "5": "NOT_FOUND: it does not know the service",
    "7": "PERMISSION_DENIED",
    "12": "UNIMPLEMENTED: it has no health service",
    "14": "UNAVAILABLE",
    "16": "UNAUTHENTICATED",
}


@dataclass(slots=True)
class _Response:
    """The response to a gRPC health request, as far as it has arrived.

    headers: with the trailers.
    """

    headers: dict[str, str] = field(default_factory=dict)
    body: bytes = b""


async def check_grpc(attempt: Attempt) -> None:
    check = attempt.check
    endpoint, _, service = check.target.partition("/")
    host, port = parse_endpoint(endpoint)
    metadata = {name.lower(): insert_secrets(value).strip() for name, value in check.headers.items()}
    if attempt.traceparent:
        metadata["traceparent"] = attempt.traceparent
    for name, value in metadata.items():
        require_valid_header(name, value)
    authority = metadata.pop("host", format_endpoint(host, port))
    headers = {
        ":method": "POST",
        ":scheme": "https" if check.tls else "http",
        ":path": "/grpc.health.v1.Health/Check",
        ":authority": authority,
        "user-agent": "spanhouse-agent",
        **metadata,
        "content-type": "application/grpc",
        "te": "trailers",
    }
    # The messages of the health service are encoded like these wrappers: one field with the number 1.
    request = StringValue(value=service).SerializeToString()
    async with connect(attempt, host, port, tls=check.tls, name=parse_endpoint(authority, port)[0]) as connection:
        attempt.begin("processing")
        try:
            response = await _call(connection, attempt, headers, len(request).to_bytes(_PREFIX_BYTES) + request)
            _verify(response, attempt.peer, f"the service {service}" if service else "the server")
        except (h2.exceptions.H2Error, DecodeError):
            raise Failure("protocol", f"{attempt.peer} does not respond like gRPC; check `tls`") from None


async def _call(connection: Connection, attempt: Attempt, headers: dict[str, str], body: bytes) -> _Response:
    session, response, received = h2.connection.H2Connection(), _Response(), 0
    unread = bytearray()
    session.initiate_connection()
    fields = [(name.encode(), value.encode(errors="surrogateescape")) for name, value in headers.items()]
    session.send_headers(_STREAM, fields)
    session.send_data(_STREAM, body, end_stream=True)
    while received < _MAX_RESPONSE_BYTES:
        await connection.send(session.data_to_send())
        if not (data := await connection.receive()):
            raise Failure("closed", f"{attempt.peer} closed the connection without a gRPC response; check `tls`")
        if not received and data.startswith(b"HTTP/"):
            raise Failure("protocol", f"{attempt.peer} responds with HTTP/1, not with gRPC")
        received += len(data)
        unread += data
        for event in session.receive_data(_take_frames(unread)):
            if isinstance(event, h2.events.ResponseReceived | h2.events.TrailersReceived):
                response.headers |= {name.decode("latin-1"): text.decode("latin-1") for name, text in event.headers}
            elif isinstance(event, h2.events.DataReceived):
                response.body += event.data
            elif isinstance(event, h2.events.StreamEnded):
                return response
            elif isinstance(event, h2.events.StreamReset | h2.events.ConnectionTerminated):
                raise Failure("closed", f"{attempt.peer} ended the call without a response")
    raise Failure("protocol", f"the response of {attempt.peer} is too large for a health check")


def _take_frames(unread: bytearray) -> bytes:
    """Remove and return the complete frames, but for a GOAWAY that lets the call end: h2 accepts nothing after it."""
    frames = b""
    while len(unread) >= (size := _FRAME_HEADER_BYTES + int.from_bytes(unread[:3])):
        frame, payload = unread[:size], unread[_FRAME_HEADER_BYTES:size]
        del unread[:size]
        last_stream, error_code = int.from_bytes(payload[:4]), int.from_bytes(payload[4:8])
        if frame[3] != _GOAWAY or last_stream < _STREAM or error_code:
            frames += frame
    return frames


def _verify(response: _Response, peer: str, subject: str) -> None:
    if (code := response.headers.get("grpc-status")) is None:
        raise Failure("protocol", f"{peer} responds with the HTTP status {response.headers.get(':status')}, not gRPC")
    if code != "0":
        raise Failure("status", f"{peer} answers {_ERRORS.get(code, f'with the gRPC status {code:.10}')}")
    state = Int32Value.FromString(response.body[_PREFIX_BYTES:]).value
    if state != _SERVING:
        raise Failure("status", f"{subject} is {_HEALTH_STATES.get(state, state)}")
