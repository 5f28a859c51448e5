"""A single attempt of a check, with output for a terminal."""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.probe import probe
from spanhouse_agent.checks.resolver import Resolver
from spanhouse_agent.checks.targets import Targets

_UP, _DOWN, _UNKNOWN = 0, 1, 2


def try_check(check: Mapping[str, Any], targets: Sequence[str], *, as_json: bool = False) -> int:
    """Run a check once and print its phases. Return 0 if it is up, 1 if it is down, and 2 if that is unknown."""
    try:
        attempt = Attempt(Check.parse(check), Resolver(Targets(targets)))
    except ValueError as error:
        print(f"cannot run the check: {error}", file=sys.stderr)
        return _UNKNOWN
    # Checks need `add_reader`, which the default event loop of Windows lacks.
    with asyncio.Runner(loop_factory=asyncio.SelectorEventLoop) as runner:
        runner.run(probe(attempt))
    for line in [_encode(attempt)] if as_json else _describe(attempt):
        print("".join(character if character.isprintable() else "?" for character in line))
    return _UP if attempt.failure is None else _DOWN if attempt.is_down else _UNKNOWN


def _encode(attempt: Attempt) -> str:
    failure = attempt.failure
    return json.dumps(
        {
            "state": "up" if failure is None else "down" if attempt.is_down else "unknown",
            "error": failure and failure.type,
            "message": failure and failure.message,
            "status": attempt.status,
            "duration_ns": round(attempt.duration * 1e9),
            "phases_ns": {phase: round(seconds * 1e9) for phase, seconds in attempt.phases.items()},
        }
    )


def _describe(attempt: Attempt) -> list[str]:
    check, failure = attempt.check, attempt.failure
    rows: dict[str, object] = {phase: f"{seconds * 1000:.1f} ms" for phase, seconds in attempt.phases.items()}
    rows |= {"total": f"{attempt.duration * 1000:.1f} ms", "status": attempt.status, "lag": attempt.lag}
    if attempt.certificate_expiry is not None:
        rows["certificate"] = (
            f"valid until {datetime.fromtimestamp(attempt.certificate_expiry, UTC):%Y-%m-%d %H:%M} UTC"
        )
    result = f"{'unknown' if failure.is_unknown else 'down'} ({failure.type}): {failure.message}" if failure else "up"
    details = [f"  {label:<12} {value}" for label, value in rows.items() if value is not None]
    return [f"{check.name}: {check.type} {check.public_target}", *details, result]
