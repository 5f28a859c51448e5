"""The keys of a definition as agents get them.

Agents ignore unknown keys. So a check with a new key must need a new capability, or they would run a weaker check.
"""

from typing import Any

from spanhouse_monitors.checks.definition import Definition
from spanhouse_monitors.checks.http_conditions import parse_header_condition, parse_source
from spanhouse_monitors.checks.json_condition import parse_json_condition
from spanhouse_monitors.checks.steps import ResponseExpectations, Step
from spanhouse_monitors.checks.values import status_range

_OPTIONAL_KEYS = ("name_server", "starttls", "proxy", "client_certificate", "client_key")


def keys_for_agent(keys: Definition) -> dict[str, Any]:
    """Return what to send and what to expect, with the secrets."""
    expect, request = keys.expect, _request(keys, keys.expect, keys.follow_redirects)
    optional = {key: getattr(keys, key) for key in _OPTIONAL_KEYS} | {
        "record": keys.dns and keys.record_type,
        "steps": [_step(step, keys) for step in keys.steps],
    }
    records = _without_empty({"records_include": expect.records_include})
    if expect.records or _expects_no_records(keys):
        records["records"] = expect.records
    return {
        **request,
        "tls": bool(keys.tls),
        "verify": keys.verify,
        "ca_file": keys.ca_file,
        "writes": keys.writes,
        "group": keys.group,
        **_without_empty(optional),
        "expect": {
            **request["expect"],
            "status": request["expect"]["status"] if keys.http else None,
            "reads": expect.reads,
            "within_ms": expect.within,
            "lag": expect.lag,
            **records,
        },
    }


def _expects_no_records(keys: Definition) -> bool:
    # Beside `records_include`, an empty list can only be meant to override the records of the defaults.
    return keys.expect.written.get("records") == () and not keys.expect.records_include


def _step(step: Step, check: Definition) -> dict[str, Any]:
    """Return a step, which inherits the expectations of its check."""
    expect = check.expect.model_copy(update=step.expect.written)
    follows_redirects = check.follow_redirects if step.follow_redirects is None else step.follow_redirects
    sources = {name: parse_source(text) for name, text in step.extract.items()}
    return {"name": step.name, "target": step.url, "extract": sources, **_request(step, expect, follows_redirects)}


def _request(keys: Definition | Step, expect: ResponseExpectations, follows_redirects: bool | None) -> dict[str, Any]:
    statuses = [list(status_range(text)) for text in expect.status]
    if follows_redirects is None:  # a check that expects only redirects could not succeed if it followed them
        follows_redirects = not statuses or any(low < 300 or high > 399 for low, high in statuses)
    conditions = {
        "headers": list(map(parse_header_condition, expect.headers)),
        "body_excludes": expect.body_excludes,
        "body_matches": expect.body_matches,
        "body_json": list(map(parse_json_condition, expect.body_json)),
    }
    return {
        "method": keys.method or ("POST" if keys.body else "GET"),
        "headers": keys.headers,
        "body": keys.body,
        "follow_redirects": follows_redirects,
        "expect": {
            "status": statuses or [[200, 299 if follows_redirects else 399]],
            "body": expect.body,
            **_without_empty(conditions),
        },
    }


def _without_empty(keys: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in keys.items() if value}
