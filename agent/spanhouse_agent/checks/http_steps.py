"""HTTP checks with several requests, which share cookies and pass values on."""

from __future__ import annotations

import html
import json
import os
import re
import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from html.entities import html5
from typing import Any, NamedTuple
from urllib.parse import quote, urljoin

from spanhouse_agent.checks import regex
from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.cookies import CookieJar
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.files import REFERENCE, insert_secrets
from spanhouse_agent.checks.http import fetch, foreign_headers, is_same_origin, pin_virtual_host
from spanhouse_agent.checks.http_body import MISSING, find_value, parse_json
from spanhouse_agent.checks.http_response import Response
from spanhouse_agent.checks.route import basic_authorization

_MARKUP_TYPE = re.compile(r"[^;]*[/+](html|xml)\b", re.IGNORECASE)
# The semicolon is required, because `&copy=1` in a URL is a parameter.
_CHARACTER_REFERENCE = re.compile(r"&(#?\w{1,32};)", re.ASCII)


class _Value(NamedTuple):
    """An extracted value. raw: with the character references of HTML or XML. base_url: that of its response."""

    text: str
    raw: str
    base_url: str


async def check_steps(attempt: Attempt) -> None:
    cookies, start = CookieJar(), time.perf_counter()
    values: dict[str, _Value] = {}
    for step in attempt.check.steps:
        attempt.begin(None)
        step_attempt = Attempt(step, attempt.resolver, _child_traceparent(attempt.traceparent))
        attempt.steps.append((time.perf_counter() - start, step_attempt))
        try:
            step_attempt.check = _prepare(attempt.check, step, values)
            response = await fetch(step_attempt, cookies, {name: value.text for name, value in values.items()})
            for name, source in step.extract.items():
                values[name] = await _extract(step_attempt, response, source)
        finally:
            attempt.include(step_attempt)


def _child_traceparent(traceparent: str) -> str:
    if not traceparent:
        return ""
    version, trace_id, _, flags = traceparent.split("-")
    return f"{version}-{trace_id}-{os.urandom(8).hex()}-{flags}"


def _prepare(check: Check, step: Check, values: Mapping[str, _Value]) -> Check:
    """Return a step as a check of one request. Its headers keep their references until they are sent."""
    try:
        url = _resolve_url(step.target, check.target, values)
        if REFERENCE.match(step.target):
            url = pin_virtual_host(url, check)
        is_foreign = not is_same_origin(url, check.target)
    except (ValueError, Failure):
        raise Failure("content", "the values of earlier steps do not give a valid HTTP URL") from None
    if is_foreign:
        check = replace(check, headers=foreign_headers(check.headers), client_certificate="", client_key="")
    step_names = {name.lower() for name in step.headers}
    headers = {name: text for name, text in check.headers.items() if name.lower() not in step_names} | dict(
        step.headers
    )
    # A URL from a response lacks the user and password of the check's URL.
    if not is_foreign and not basic_authorization(url) and (authorization := basic_authorization(check.target)):
        headers = {"authorization": authorization} | headers
    return replace(
        check,
        name=step.name,
        target=url,
        method=step.method,
        headers=headers,
        body=_fill_body(step.body, headers, values),
        follow_redirects=step.follow_redirects,
        expect=step.expect,
    )


def _resolve_url(template: str, base_url: str, values: Mapping[str, _Value]) -> str:
    start = ""
    # A value at the start is itself a URL, such as the header Location.
    if reference := REFERENCE.match(template):
        value = values[reference[1]]
        start, base_url = value.text, value.base_url
        template = template[reference.end() :]
    rest = REFERENCE.sub(lambda match: _percent_encode(values[match[1]].text), template)
    return urljoin(base_url, start + rest)


def _fill_body(template: str, headers: Mapping[str, str], values: Mapping[str, _Value]) -> str:
    content_type = next((text.lower() for name, text in headers.items() if name.lower() == "content-type"), "")
    if _MARKUP_TYPE.match(content_type):
        return insert_secrets(template, {name: value.raw for name, value in values.items()})
    return insert_secrets(template, {name: value.text for name, value in values.items()}, _escape_for(content_type))


def _escape_for(content_type: str) -> Callable[[str], str]:
    """Return the function that keeps a value one string in a body of this type."""
    if "json" in content_type:
        return lambda value: json.dumps(value)[1:-1]
    return _percent_encode if "x-www-form-urlencoded" in content_type else str


def _percent_encode(value: str) -> str:
    return quote(value, safe="", errors="surrogateescape")


async def _extract(attempt: Attempt, response: Response, source: Mapping[str, Any]) -> _Value:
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
    text = raw = (value if isinstance(value, str) else json.dumps(value)).encode(errors="replace").decode()
    if source["kind"] == "regex" and _MARKUP_TYPE.match(response.headers.get("content-type", "")):
        text = _CHARACTER_REFERENCE.sub(_decode_character, raw)
    return _Value(text, raw, response.url)


def _decode_character(reference: re.Match[str]) -> str:
    if reference[1].startswith("#"):
        return html.unescape(reference[0])
    return html5.get(reference[1], reference[0])
