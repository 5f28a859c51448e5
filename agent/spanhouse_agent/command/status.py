"""The status of an agent, which it writes to a file because it needs no port."""

from __future__ import annotations

import json
import time
from dataclasses import asdict, dataclass
from pathlib import Path

from spanhouse_agent.command.data_directory import has_crashed, is_locked
from spanhouse_agent.files import replace_file

HEALTHY, DEGRADED, STOPPED = 0, 1, 3
STATUS_FILE = "status.json"


@dataclass(frozen=True, slots=True, kw_only=True)
class Status:
    """The status of an agent. Times are unix seconds; last_delivery: 0 for never. dropped: by reason."""

    id: str
    location: str
    checks: int
    collector: str
    last_delivery: float
    stored_bytes: int
    dropped: dict[str, int]
    clock_difference: float
    problems: list[str]
    expires: float

    def write(self, directory: Path) -> None:
        replace_file(directory / STATUS_FILE, json.dumps(asdict(self)), is_durable=False)


def describe_status(directory: Path, now: float) -> tuple[int, list[str]]:
    """Return the exit code and the lines of `spanhouse-agent status`."""
    if not is_locked(directory):
        absence = f"no agent uses {directory}"
        if has_crashed(directory):
            return STOPPED, [
                "crashed",
                "problem: the agent was killed, has failed, or its host has lost power",
                absence,
            ]
        return STOPPED, ["stopped", absence]
    try:
        status = Status(**json.loads((directory / STATUS_FILE).read_bytes()))
    except (FileNotFoundError, ValueError, TypeError):
        return DEGRADED, ["degraded", "problem: the agent is starting, or cannot write its status"]
    problems = list(status.problems)
    if now > status.expires:
        problems.append("the agent has stopped updating its status")
    if not problems and not status.last_delivery:
        problems.append("no collector has accepted data yet")
    moment = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(status.last_delivery))
    lines = [
        "degraded" if problems else "healthy",
        *(f"problem: {problem}" for problem in problems),
        f"last delivery: {moment} to {status.collector}"
        if status.last_delivery
        else "last delivery: none since the start",
        f"waiting on disk: {status.stored_bytes:,} bytes",
        *(f"dropped: {count:,} points and spans ({reason})" for reason, count in status.dropped.items()),
        *([f"clock: {status.clock_difference:+.1f} s from the collector"] if abs(status.clock_difference) > 1 else []),
        f"checks: {status.checks}",
        f"location: {status.location}",
        f"id: {status.id}",
    ]
    return DEGRADED if problems else HEALTHY, lines
