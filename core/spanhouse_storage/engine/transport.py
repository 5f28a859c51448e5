"""The HTTP connections of the ClickHouse driver, for servers behind proxies and load balancers."""

import re
import uuid
from contextlib import suppress
from typing import Any
from urllib.parse import parse_qsl, urlencode, urljoin

from urllib3 import BaseHTTPResponse, PoolManager
from urllib3.exceptions import HTTPError

from spanhouse_storage.cluster.watchdog import Watchdog
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.errors import QueryCancelled, StoreUnavailable
from spanhouse_storage.hangup import POOL_CLASSES, has_hung_up

_MAX_URL_LENGTH = 6000  # proxies accept 8 KiB, and some count the headers too
_MAX_FIELD_LENGTH = 130_000  # ClickHouse accepts 128 KiB
_ATTEMPTS = 6
_PING_SECONDS = 0.1
_BAD_GATEWAY = 502
_PARAMETER_NAME = re.compile(r"[?&](\w+)=")
_QUERY_ID = re.compile(r"(?<=[?&]query_id=)[^&]*")
_QUERY = re.compile(rb"(\s|\(|--[^\n]*\n)*(SELECT|WITH)\b", re.IGNORECASE)
# Replicated tables ignore a block or token that they already have.
_REPEATABLE_INSERT = re.compile(rb"\s*INSERT INTO ([^\n]* FORMAT Native\n|(?s:.*)`insert_deduplication_token` = )")


class Transport(PoolManager):
    """Adds the settings of all clients, keeps URLs short, and lets a Hangup interrupt requests.

    watchdog: if set, a statement whose server hangs or dies is sent again if that is safe. A load balancer then chooses
    another server.
    """

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.pool_classes_by_scheme = POOL_CLASSES
        self.watchdog: Watchdog | None = None
        self._encoded_settings: dict[str, str] = {}

    def use_settings(self, settings: Settings) -> None:
        """Send settings with each statement that has no other value, also with those that the driver makes itself."""
        self._encoded_settings = {name: urlencode({name: value}) for name, value in settings.items()}

    def request(self, method: str, url: str, **options: Any) -> BaseHTTPResponse:  # type: ignore[override]
        """Send a request of the driver. Also raises StoreError, after which the driver does not try again."""
        statement = options["fields"].get("query", "").encode() if "fields" in options else options.get("body")
        url = self._add_settings(url)
        if len(url) > _MAX_URL_LENGTH and "body" in options and isinstance(statement, bytes):
            url, options = _move_values_to_form(url, options)
        for attempt in range(_ATTEMPTS):
            if attempt % 2:
                self._skip_server(url)
            if (response := self._send(method, url, options)) is not None:
                return response
            if not isinstance(statement, bytes) or not (_QUERY.match(statement) or _REPEATABLE_INSERT.match(statement)):
                break
            url = _QUERY_ID.sub(str(uuid.uuid4()), url)  # a server that still runs the statement would refuse its id
        raise StoreUnavailable("a ClickHouse server of the cluster does not respond")

    def _add_settings(self, url: str) -> str:
        names = set(_PARAMETER_NAME.findall(url))
        if not names:  # a ping
            return url
        return "&".join([url, *(pair for name, pair in self._encoded_settings.items() if name not in names)])

    def _skip_server(self, url: str) -> None:
        """Advance a balancer that takes turns. Otherwise lookups and repetitions can alternate between two servers."""
        with suppress(HTTPError):
            super().request("GET", urljoin(url, "ping"), timeout=_PING_SECONDS, retries=False)

    def _send(self, method: str, url: str, options: dict[str, Any]) -> BaseHTTPResponse | None:
        """Return the response, or None if another server of the cluster may have one."""
        try:
            if self.watchdog is None:
                return super().request(method, url, **options)
            with self.watchdog.watch(url, options["headers"]) as hangup:
                try:
                    response = super().request(method, url, **options)
                except HTTPError:
                    if hangup.is_triggered:
                        return None
                    raise
        except HTTPError:
            if has_hung_up():
                raise QueryCancelled("the query was cancelled") from None
            raise
        if response.status == _BAD_GATEWAY:
            response.drain_conn()
            return None
        return response


def _move_values_to_form(url: str, options: dict[str, Any]) -> tuple[str, dict[str, Any]]:
    """Send a statement and its bound values as a form. The driver does that only for short SELECT statements.

    ClickHouse joins all fields with the name `query`. It ignores settings in a form, so these stay in the URL.
    """
    address, _, query_string = url.partition("?")
    parameters = parse_qsl(query_string, keep_blank_values=True)
    values = [(name, value) for name, value in parameters if name.startswith("param_")]
    if not values:
        return url, options
    sql = options["body"]
    parts = [("query", sql[start : start + _MAX_FIELD_LENGTH]) for start in range(0, len(sql), _MAX_FIELD_LENGTH)]
    headers = {name: value for name, value in options["headers"].items() if name.lower() != "content-type"}
    others = {name: value for name, value in options.items() if name != "body"}
    settings = [(name, value) for name, value in parameters if not name.startswith("param_")]
    return f"{address}?{urlencode(settings)}", {**others, "headers": headers, "fields": parts + values}
