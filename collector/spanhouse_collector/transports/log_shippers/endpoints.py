"""The HTTP endpoints for logs: `/v1/logs`, which receives lines as well as OTLP, and Loki's push API."""

from http import HTTPStatus

from starlette.responses import PlainTextResponse, Response

from spanhouse_collector.admission.request_limiter import RequestSlot
from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import Forbidden, RateLimitExceeded, RequestError
from spanhouse_collector.receiver import Receiver, Request
from spanhouse_collector.signals import LOGS, Repairs
from spanhouse_collector.transports.collector_files import is_compressed, is_packed
from spanhouse_collector.transports.decompression import decompress_snappy, snappy_size
from spanhouse_collector.transports.log_shippers.batch import LogBatch
from spanhouse_collector.transports.log_shippers.formats import JSON_TYPES, ONLY_LINES, convert_body
from spanhouse_collector.transports.log_shippers.loki_push import LokiPush
from spanhouse_collector.transports.otlp_http import (
    JSON,
    PROTOBUF,
    OtlpEndpoint,
    PlainTextEndpoint,
    RequestHead,
    error_headers,
)

_CURL_DEFAULT = "application/x-www-form-urlencoded"
# Browsers send these to any site, without asking it first.
_TYPES_WITHOUT_PREFLIGHT = ("text/plain", _CURL_DEFAULT, "")


class LogsEndpoint(OtlpEndpoint):
    """Receives OTLP, and lines of text or JSON."""

    media_types = (PROTOBUF, *JSON_TYPES, ONLY_LINES, "application/octet-stream", *_TYPES_WITHOUT_PREFLIGHT)

    def __init__(self, receiver: Receiver, config: CollectorConfig) -> None:
        super().__init__(LOGS, receiver, config)

    async def _decode(self, tenant: str, head: RequestHead, body: bytes, slot: RequestSlot) -> Request:
        if head.media_type == PROTOBUF:
            return await super()._decode(tenant, head, body, slot)
        _check_origin(head, self._config)
        batch = LogBatch(self._config, Repairs())
        body = await self._decompress(body, head.encoding, tenant, slot)
        if is_compressed(body) or (head.media_type != ONLY_LINES and is_packed(body)):
            body, _ = await self._unpack(body, batch.repairs, tenant, slot)
        executor = self._receiver.executor
        request = await executor.run(tenant, len(body), convert_body, body, head.media_type, head.query, batch)
        slot.reserve(max(0, len(request) - len(body)))
        return Request(LOGS, tenant, self.transport, request, batch.repairs)


class LokiPushEndpoint(PlainTextEndpoint):
    """Receives the requests of Loki's shippers: JSON, or protobuf that is always compressed with snappy."""

    transport = "loki"
    item_name = "lines"
    media_types = (PROTOBUF, JSON, "")

    def __init__(self, receiver: Receiver, config: CollectorConfig) -> None:
        super().__init__(LOGS, receiver, config)

    async def _decode(self, tenant: str, head: RequestHead, body: bytes, slot: RequestSlot) -> Request:
        _check_origin(head, self._config)
        is_json = head.media_type == JSON
        if head.encoding != "snappy":
            body = await self._decompress(body, head.encoding, tenant, slot)
        size = len(body)
        if has_snappy := head.encoding == "snappy" or not is_json:
            size = snappy_size(body, self._max_body)
            slot.reserve(size)
        request = await self._receiver.executor.run(tenant, size, self._convert, tenant, body, is_json, has_snappy)
        slot.reserve(max(0, len(request.body) - size))
        return request

    def _convert(self, tenant: str, body: bytes, is_json: bool, has_snappy: bool) -> Request:
        batch = LogBatch(self._config, Repairs())
        push = LokiPush(batch)
        read = push.read_json if is_json else push.read_protobuf
        read(decompress_snappy(body) if has_snappy else body)
        return Request(LOGS, tenant, self.transport, batch.encode(), batch.repairs, push.omitted)

    def _error_response(self, error: RequestError, media_type: str) -> Response:
        if isinstance(error, RateLimitExceeded):
            return PlainTextResponse(str(error), HTTPStatus.TOO_MANY_REQUESTS, error_headers(error))
        return super()._error_response(error, media_type)


def _check_origin(head: RequestHead, config: CollectorConfig) -> None:
    """Raise Forbidden for a request of a web page that the browser has not checked against `cors_origins`."""
    origin = head.headers.get("origin")
    if origin and head.media_type in _TYPES_WITHOUT_PREFLIGHT and not {origin, "*"} & set(config.cors_origins):
        raise Forbidden(f"web pages of {origin!r:.200} may not send logs; add this origin to cors_origins")
