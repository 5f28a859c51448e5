"""HTTP checks with several requests, which share cookies and pass values on."""

from __future__ import annotations

import json
import os
import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any
from urllib.parse import quote, urljoin

from spanhouse_agent.checks import regex
from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.cookies import CookieJar
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.files import REFERENCE, insert_secrets
from spanhouse_agent.checks.http import fetch, foreign_headers, is_same_origin
from spanhouse_agent.checks.http_body import MISSING, find_value, parse_json
from spanhouse_agent.checks.http_response import Response


async def check_steps(attempt: Attempt) -> None:
    cookies, start = CookieJar(), time.perf_counter()
    values: dict[str, str] = {}
    for step in attempt.check.steps:
        attempt.begin(None)
        step_attempt = Attempt(step, attempt.resolver, _child_traceparent(attempt.traceparent))
        attempt.steps.append((time.perf_counter() - start, step_attempt))
        try:
            step_attempt.check = _prepare(attempt.check, step, values)
            response = await fetch(step_attempt, cookies, values)
            for name, source in step.extract.items():
                values[name] = await _extract(step_attempt, response, source)
        finally:
            attempt.include(step_attempt)


def _child_traceparent(traceparent: str) -> str:
    if not traceparent:
        return ""
    version, trace_id, _, flags = traceparent.split("-")
    return f"{version}-{trace_id}-{os.urandom(8).hex()}-{flags}"


def _prepare(check: Check, step: Check, values: Mapping[str, str]) -> Check:
    """Return a step as a check of one request. Its headers keep their references until they are sent."""
    # A value at the start is itself a URL, such as the header Location.
    reference = REFERENCE.sub(
        lambda match: _percent_encode(values[match[1]]) if match.start() else values[match[1]], step.target
    )
    try:
        url = urljoin(check.target, reference)
        is_foreign = not is_same_origin(url, check.target)
    except (ValueError, Failure):
        raise Failure("content", "the values of earlier steps do not give a valid HTTP URL") from None
    if is_foreign:
        check = replace(check, headers=foreign_headers(check.headers), client_certificate="", client_key="")
    step_names = {name.lower() for name in step.headers}
    headers = {name: text for name, text in check.headers.items() if name.lower() not in step_names} | dict(
        step.headers
    )
    return replace(
        check,
        name=step.name,
        target=url,
        method=step.method,
        headers=headers,
        body=insert_secrets(step.body, values, _escape_for(headers)),
        follow_redirects=step.follow_redirects,
        expect=step.expect,
    )


def _escape_for(headers: Mapping[str, str]) -> Callable[[str], str]:
    """Return the function that keeps a value one string in a body with these headers."""
    content_type = next((text.lower() for name, text in headers.items() if name.lower() == "content-type"), "")
    if "json" in content_type:
        return lambda value: json.dumps(value)[1:-1]
    return _percent_encode if "x-www-form-urlencoded" in content_type else str


def _percent_encode(value: str) -> str:
    return quote(value, safe="", errors="surrogateescape")


async def _extract(attempt: Attempt, response: Response, source: Mapping[str, Any]) -> str:
    value: Any
    if source["kind"] == "header":
        value = response.combined_header(source["argument"])
    elif source["kind"] == "regex":
        value = await regex.search(attempt, source["argument"], response.decode_body())
    elif source["kind"] == "json":
        texts = response.decode_body()
        if response.is_cut:
            raise Failure("unsupported", "a value in JSON needs the whole body, which is larger than 1 MiB")
        value = find_value(parse_json(texts), source["argument"])
    else:
        raise Failure("unsupported", f"this version of the agent cannot extract `{source['text']}`")
    if value in (None, MISSING, ""):
        raise Failure("content", f"the response has no value for `{source['text']}`")
    # JSON can contain halves of surrogate pairs, which cannot be sent.
    return (value if isinstance(value, str) else json.dumps(value)).encode(errors="replace").decode()
