"""The OTLP/HTTP endpoint for one signal."""

import math
from collections.abc import Mapping
from http import HTTPStatus
from typing import NamedTuple

import orjson
from google.protobuf.json_format import MessageToDict
from google.protobuf.message import Message
from google.rpc.status_pb2 import Status
from starlette.requests import ClientDisconnect
from starlette.responses import PlainTextResponse, Response
from starlette.types import Receive, Scope, Send

from spanhouse_collector.admission.request_limiter import RequestSlot
from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import (
    ERROR_STATUS,
    MalformedRequest,
    PayloadTooLarge,
    RequestError,
    RetryableError,
    Unauthenticated,
    UnsupportedMediaType,
)
from spanhouse_collector.receiver import Receiver, Request
from spanhouse_collector.routing import Router
from spanhouse_collector.signals import OtlpSignal, Repairs, ValidationResult
from spanhouse_collector.transports.collector_files import is_packed, unpack, unwrap_tempo_trace
from spanhouse_collector.transports.decompression import decompress, too_large
from spanhouse_collector.transports.otlp_json import request_from_json

PROTOBUF = "application/x-protobuf"
JSON = "application/json"

_MEDIA_TYPE_ALIASES = {"application/protobuf": PROTOBUF, "application/x-ndjson": JSON, "application/jsonl": JSON}

type Headers = Mapping[str, str]

# Bodies that are larger, or grow by more than the usual ratio, are decompressed in a thread.
_INLINE_BYTES = 1 << 16
_USUAL_RATIO = 10
_FULL_SUCCESS = Response(media_type=PROTOBUF)


class RequestHead(NamedTuple):
    """What a request says about its body. query: the parameters of the URL."""

    headers: Headers
    media_type: str
    query: str

    @property
    def encoding(self) -> str:
        return self.headers.get("content-encoding", "").strip().lower()


class OtlpEndpoint:
    """ASGI application that receives OTLP requests of one signal, and responds in their format, protobuf or JSON."""

    transport = "http"
    media_types: tuple[str, ...] = (PROTOBUF, JSON)

    def __init__(
        self, signal: OtlpSignal, receiver: Receiver, config: CollectorConfig, *, for_agents: bool = False
    ) -> None:
        self._admits_agents = for_agents
        self._signal = signal
        self._receiver = receiver
        self._router = Router(receiver, config)
        self._config = config
        self._max_body = config.max_body

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        # Reversed, so that the first of equal headers counts.
        headers = {name.decode("latin-1"): value.decode("latin-1") for name, value in reversed(scope["headers"])}
        media_type = headers.get("content-type", "").partition(";")[0].strip().lower()
        if media_type not in self.media_types:
            media_type = _MEDIA_TYPE_ALIASES.get(media_type, media_type)
        head = RequestHead(headers, media_type, scope["query_string"].decode(errors="replace"))
        response = await self._export(head, peer_of(scope), receive)
        # A copy of the headers, because middleware changes them, and a response may be shared.
        await send({"type": "http.response.start", "status": response.status_code, "headers": [*response.raw_headers]})
        await send({"type": "http.response.body", "body": response.body})

    async def _export(self, head: RequestHead, peer: str | None, receive: Receive) -> Response:
        try:
            authenticator = self._receiver.authenticator
            admission = await authenticator.admit_agent(head.headers, peer) if self._admits_agents else None
            admission = admission or await authenticator.admit_data(head.headers, peer)
            with self._receiver.limiter.slot(admission.tenant, self._signal.share) as slot:
                if admission.has_one_tenant:
                    self._receiver.check_rate(self._signal, admission.tenant)
                request = await self._read_request(admission.tenant, head, receive, slot)
                result = await self._router.accept(request, admission)
            return self._success_response(result, head.media_type)
        except ClientDisconnect:
            return Response(status_code=HTTPStatus.BAD_REQUEST)  # nobody gets it
        except Exception as exception:
            error = self._receiver.handle_error(self._signal, self.transport, exception)
            return self._error_response(error, head.media_type)

    async def _read_request(self, tenant: str, head: RequestHead, receive: Receive, slot: RequestSlot) -> Request:
        if head.media_type not in self.media_types:
            allowed = ", ".join(filter(None, self.media_types))
            raise UnsupportedMediaType(f"content type {head.media_type!r:.60} is not supported; allowed: {allowed}")
        try:
            body = await self._read_body(head.headers, receive, slot)
            return await self._decode(tenant, head, body, slot)
        except RetryableError:
            raise
        except RequestError:
            self._receiver.charge_invalid_body(self._signal, tenant, slot.size)
            raise

    async def _decode(self, tenant: str, head: RequestHead, body: bytes, slot: RequestSlot) -> Request:
        repairs = Repairs()
        body = await self._decompress(body, head.encoding, tenant, slot)
        is_json = head.media_type == JSON
        if is_packed(body):
            body, is_json = await self._unpack(body, repairs, tenant, slot)
        if is_json:
            body = await self._receiver.executor.run(tenant, len(body), self._convert_json, body, repairs, tenant)
        elif body.startswith(b"{"):  # in protobuf the start of a group, which OTLP does not use
            raise MalformedRequest(f"the body is JSON, not protobuf; send it with content type {JSON}")
        else:
            body = unwrap_tempo_trace(self._signal, body)
        return Request(self._signal, tenant, self.transport, body, repairs)

    async def _unpack(self, body: bytes, repairs: Repairs, tenant: str, slot: RequestSlot) -> tuple[bytes, bool]:
        executor, size = self._receiver.executor, len(body) * _USUAL_RATIO
        content, is_json = await executor.run(tenant, size, unpack, self._signal, body, self._max_body, repairs)
        slot.reserve(len(content))
        return content, is_json

    def _convert_json(self, body: bytes, repairs: Repairs, tenant: str) -> bytes:
        return request_from_json(self._signal, body, repairs, self._config.max_items)

    def _success_response(self, result: ValidationResult, media_type: str) -> Response:
        if media_type == PROTOBUF and not result.message:
            return _FULL_SUCCESS
        return message_response(self._signal.create_response(result), media_type)

    def _error_response(self, error: RequestError, media_type: str) -> Response:
        return error_response(error, media_type)

    async def _decompress(self, body: bytes, encoding: str, tenant: str, slot: RequestSlot) -> bytes:
        if encoding in ("", "identity"):
            return body
        content = _decompress_small(body, encoding, self._max_body)
        if content is None:
            size = max(_INLINE_BYTES, len(body) * _USUAL_RATIO)
            content = await self._receiver.executor.run(tenant, size, decompress, body, encoding, self._max_body)
        slot.reserve(len(content))
        return content

    async def _read_body(self, headers: Headers, receive: Receive, slot: RequestSlot) -> bytes:
        """Read the body of an HTTP request, and stop as soon as it exceeds a limit. Raises RequestError."""
        declared_size = headers.get("content-length", "")
        if declared_size.isdecimal() and int(declared_size) > self._max_body:
            raise too_large(self._max_body)
        chunks: list[bytes] = []
        size, has_more = 0, True
        async with self._receiver.body_timeout(slot):
            while has_more:
                message = await receive()
                if message["type"] == "http.disconnect":
                    raise ClientDisconnect
                chunk, has_more = message.get("body", b""), message.get("more_body", False)
                size += len(chunk)
                if size > self._max_body:
                    raise too_large(self._max_body)
                slot.reserve(len(chunk))
                chunks.append(chunk)
        return chunks[0] if len(chunks) == 1 else b"".join(chunks)


class PlainTextEndpoint(OtlpEndpoint):
    """Base class for the protocols of Prometheus and Loki, whose senders write the text of an error to their log."""

    item_name: str

    def _success_response(self, result: ValidationResult, media_type: str) -> Response:
        if result.is_complete:
            return Response(status_code=HTTPStatus.NO_CONTENT)
        # The protocols have no partial success. After this status, senders log the text and do not retry.
        message = f"accepted {result.items - result.rejected} {self.item_name}; {result.message}"
        return PlainTextResponse(message, HTTPStatus.BAD_REQUEST)

    def _error_response(self, error: RequestError, media_type: str) -> Response:
        return PlainTextResponse(str(error), ERROR_STATUS[type(error)].http, error_headers(error))


def _decompress_small(body: bytes, encoding: str, limit: int) -> bytes | None:
    """Decompress a request body, or return None if it is large before or after decompression."""
    if len(body) > _INLINE_BYTES:
        return None
    try:
        return decompress(body, encoding, min(limit, _INLINE_BYTES * _USUAL_RATIO))
    except PayloadTooLarge:
        return None


def peer_of(scope: Scope) -> str | None:
    """Return the IP address of the other end of a connection, or None for a Unix socket."""
    return client[0] if (client := scope.get("client")) else None


def error_response(error: RequestError, media_type: str) -> Response:
    status = ERROR_STATUS[type(error)]
    message = Status(code=status.grpc.value[0], message=str(error))
    return message_response(message, media_type, status.http, error_headers(error))


def error_headers(error: RequestError) -> Headers:
    headers = {}
    if isinstance(error, RetryableError):
        headers["Retry-After"] = str(math.ceil(error.retry_after))
    if isinstance(error, Unauthenticated):
        headers["WWW-Authenticate"] = "Bearer"
    return headers


def message_response(
    message: Message, media_type: str, status: int = 200, headers: Mapping[str, str] | None = None
) -> Response:
    """Return a response in the format of the request. JSON is used for unsupported types."""
    if media_type == PROTOBUF:
        return Response(message.SerializeToString(), status, headers, PROTOBUF)
    return Response(orjson.dumps(MessageToDict(message)), status, headers, JSON)
