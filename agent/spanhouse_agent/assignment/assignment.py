"""The checks of this agent, as a collector sends them and as they are stored on disk."""

from __future__ import annotations

import json
import logging
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from spanhouse_agent.files import replace_file

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Assignment:
    """A list of checks and its version. members: the names in the failover group that it comes from."""

    version: str = ""
    checks: Sequence[Mapping[str, Any]] = ()
    members: tuple[str, ...] = ()

    @classmethod
    def parse(cls, document: Any) -> Assignment:
        """Return the assignment in a JSON document, or raise ValueError."""
        match document:
            case {"version": str(version), "checks": list(checks)} if all(isinstance(check, dict) for check in checks):
                return cls(version, checks, tuple(document.get("members") or ()))
        raise ValueError("it is not a list of checks")


class AssignmentFile:
    """A file with the last assignment. It is ignored if the agent has moved to another location or other collectors.

    is_used: if false, an existing file is deleted, and none is written.
    """

    def __init__(self, path: Path, *, location: str, collectors: Sequence[str], is_used: bool = True) -> None:
        self._path = path
        self._location = location
        self._collectors = collectors
        self._is_used = is_used

    def read(self) -> Assignment:
        try:
            if not self._is_used:
                self._path.unlink()
            document = json.loads(self._path.read_bytes())
            assignment = Assignment.parse(document)
            if document["location"] == self._location and set(document["collectors"]) & set(self._collectors):
                return assignment
        except FileNotFoundError:
            pass
        except (OSError, ValueError, KeyError, TypeError) as error:
            logger.warning("cannot read %s: %s; waiting for the checks of a collector", self._path, error)
        return Assignment()

    def write(self, assignment: Assignment) -> None:
        if not self._is_used:
            return
        owner = {"location": self._location, "collectors": self._collectors}
        try:
            replace_file(self._path, json.dumps(owner | asdict(assignment)))
        except OSError as error:
            logger.warning("cannot write %s: %s; a restart will need a collector", self._path, error.strerror)
