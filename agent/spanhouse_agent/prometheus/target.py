"""A target: the request for its samples, and the labels that they get."""

from __future__ import annotations

import asyncio
from base64 import b64encode
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import partial

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.cookies import CookieJar
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.files import insert_secrets
from spanhouse_agent.checks.http import fetch
from spanhouse_agent.checks.http_response import Response
from spanhouse_agent.checks.probe import probe
from spanhouse_agent.checks.resolver import Resolver

_SMALL_BYTES = 32 * 1024  # take less time to decompress than to pass to a thread
_ACCEPT = "text/plain;version=1.0.0;escaping=allow-utf-8,text/plain;version=0.0.4;q=0.9,*/*;q=0.1"


@dataclass(frozen=True, slots=True, kw_only=True)
class Target:
    """An endpoint to scrape, with the settings of its job.

    request: the URL, the times and the TLS settings. basic_auth: USER:PASSWORD, with references to files.
    """

    request: Check
    basic_auth: str = field(repr=False)
    labels: Mapping[str, str]
    external_labels: Mapping[str, str]
    honor_labels: bool
    honor_timestamps: bool
    sample_limit: int
    body_size_limit: int

    def merge_labels(self, exposed: Mapping[str, str]) -> dict[str, str]:
        """Return all labels of a series, by the rules of Prometheus. An empty label equals a missing one."""
        if self.honor_labels:
            labels = {**self.labels, **exposed}
        else:
            labels = {**exposed, **self.labels}
            for name in sorted(exposed.keys() & self.labels.keys(), key=len):
                new_name = name
                while labels.get(new_name):
                    new_name = f"exported_{new_name}"
                labels[new_name] = exposed[name]
        return {name: value for name, value in (*self.external_labels.items(), *labels.items()) if value}

    async def download(self, resolver: Resolver) -> tuple[bytes, str]:
        """Return the body of the target's response, and its content type. Raises Failure."""
        responses: list[Response] = []

        async def request(attempt: Attempt) -> None:
            responses.append(await fetch(attempt, CookieJar(), {}))

        attempt = Attempt(replace(self.request, headers=self._headers()), resolver, max_bytes=self.body_size_limit)
        await probe(attempt, request)
        if attempt.failure:
            raise attempt.failure
        response = responses.pop()
        decompress = partial(response.decompress_body, needs_end=not response.is_cut)
        body = decompress() if response.body_size < _SMALL_BYTES else await asyncio.to_thread(decompress)
        if response.is_cut:
            raise Failure("content", f"the response exceeds the body_size_limit of {self.body_size_limit} bytes")
        return body, response.headers.get("content-type", "")

    def _headers(self) -> dict[str, str]:
        timeout = f"{self.request.timeout_ms / 1000:g}"
        headers = {"Accept": _ACCEPT, "X-Prometheus-Scrape-Timeout-Seconds": timeout, **self.request.headers}
        if self.basic_auth:
            credentials = insert_secrets(self.basic_auth).encode(errors="surrogateescape")
            headers["Authorization"] = f"Basic {b64encode(credentials).decode()}"
        return headers
