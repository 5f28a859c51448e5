"""The endpoint of one collector for one signal."""

from __future__ import annotations

import time
from dataclasses import replace

from spanhouse_instrumentation.export.http_endpoint import HttpEndpoint
from spanhouse_instrumentation.export.response import ExportResponse, ExportResult

from spanhouse_agent.delivery.access import CollectorAccess, visible_url

_INVALID_DATA = "HTTP 400"
_NOT_OF_HOST = "an enrolled agent may not send"
_HINTS = {
    "HTTP 401": "the key is missing, wrong or revoked",
    "HTTP 404": "the URL must be that of the port for OTLP/HTTP, usually 4318",
}


class CollectorEndpoint:
    """An endpoint that always uses the current key, and that treats all errors but invalid data as temporary.

    After a wrong key or URL, the data is therefore stored until somebody corrects the cause.
    problem: why the last request failed, or nothing. accepted_at: unix seconds of the last success, or 0.
    """

    def __init__(self, collector: str, path: str, access: CollectorAccess) -> None:
        self.name = visible_url(collector)
        self.problem = ""
        self.accepted_at = 0.0
        self._access = access
        self._destination = access.destination(collector + path)
        self._http = HttpEndpoint(self._destination)
        self._is_closed = False

    def send(self, compressed_body: bytes) -> ExportResponse:
        if (destination := self._access.destination(self._destination.url)) != self._destination:
            self._http.close()
            self._http, self._destination = HttpEndpoint(destination), destination
        http = self._http
        sent_at = time.time()  # the agent may be paused before it reads the response
        response = http.send(compressed_body)
        if self._is_closed or http is not self._http:  # another thread has closed it during the request
            http.close()
        if response.status or response.result is ExportResult.SUCCESS:
            self._access.record_response()
        if response.result is ExportResult.SUCCESS:
            self.problem, self.accepted_at = "", sent_at
            return response
        if response.result is ExportResult.TOO_LARGE:
            return response
        parts = (response.status, _HINTS.get(response.status, self._access.remove_key(response.reason)))
        self.problem = ": ".join(dict.fromkeys(filter(None, parts)))
        # OTLP errors have a message. Proxies send 400 without one, for a wrong scheme or an expired client certificate.
        if response.status == _INVALID_DATA and response.reason != response.status:
            return response
        # Such data, as that of an earlier host name, will never be accepted, and would block the rest of the spool.
        if self._access.is_enrolled and response.reason.startswith(_NOT_OF_HOST):
            return response
        return replace(response, result=ExportResult.RETRYABLE_ERROR, reason=self.problem)

    def close(self) -> None:
        self._is_closed = True
        self._http.close()
