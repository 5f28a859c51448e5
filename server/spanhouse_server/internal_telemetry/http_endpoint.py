"""An OTLP/HTTP endpoint in another process, which receives traces or metrics about the server itself."""

import gzip
import os
import ssl
from typing import Literal

from opentelemetry.util.re import parse_env_headers
from spanhouse_runtime.http_client import create_client, describe_failure, proxy_from_environment
lazy import httpx2


class ExportError(Exception):
    """Raised if an endpoint has not accepted a request."""


class HttpEndpoint:
    """Sends one signal to a URL, with the headers, certificates and compression of the variables OTEL_EXPORTER_OTLP_*.

    The constructor raises OSError or ValueError if they are invalid.
    """

    def __init__(self, url: str, signal: Literal["TRACES", "METRICS"], user_agent: str) -> None:
        def read(name: str) -> str:
            prefixes = (f"OTEL_EXPORTER_OTLP_{signal}_", "OTEL_EXPORTER_OTLP_")
            return next((value for prefix in prefixes if (value := os.environ.get(prefix + name))), "")

        self._url = url
        self._compresses = read("COMPRESSION").strip().lower() != "none"
        self._headers = {
            "content-type": "application/x-protobuf",
            "user-agent": user_agent,
            **({"content-encoding": "gzip"} if self._compresses else {}),
            **parse_env_headers(read("HEADERS"), liberal=True),
        }
        self._tls = ssl.create_default_context(cafile=read("CERTIFICATE") or None)
        if certificate := read("CLIENT_CERTIFICATE"):
            # Without a password, OpenSSL would ask for that of an encrypted key on the terminal.
            self._tls.load_cert_chain(certificate, read("CLIENT_KEY") or None, password="")

    def __str__(self) -> str:
        return self._url

    def send(self, body: bytes, timeout: float) -> None:
        """Send an OTLP request. Raises ExportError and InvalidProxy."""
        content = gzip.compress(body, compresslevel=1) if self._compresses else body
        try:
            with (
                create_client(self._url, tls=lambda: self._tls, proxy=proxy_from_environment(self._url)) as client,
                client.stream("POST", self._url, content=content, headers=self._headers, timeout=timeout) as response,
            ):
                if not response.is_success:
                    raise ExportError(f"{response.status_code} {response.reason_phrase}")
        except httpx2.HTTPError as error:
            raise ExportError(describe_failure(error)) from None
