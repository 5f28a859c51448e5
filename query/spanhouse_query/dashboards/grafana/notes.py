"""Notes on what a conversion leaves out or changes."""

import textwrap
from collections.abc import Iterable

from pydantic import ValidationError

from spanhouse_query.dashboards.model import MAX_NOTES

_MAX_LENGTH = 2_000
_MAX_SUBJECTS = 8


class Unsupported(Exception):
    """A panel or variable cannot be converted. The message gives the reason."""


class Notes:
    """One note for each part that is left out, and one for each kind of change, with the parts that it affects."""

    def __init__(self) -> None:
        self._omissions: list[str] = []
        self._changes: dict[str, dict[str, None]] = {}

    def left_out(self, subject: str, reason: str | Unsupported | ValidationError) -> None:
        self._omissions.append(f"Left out {subject}: {describe_reason(reason)}.")

    def changed(self, message: str, subject: str = "") -> None:
        subjects = self._changes.setdefault(message, {})
        if subject:
            subjects[subject] = None

    def lines(self) -> list[str]:
        return self._omissions + [_line(message, list(subjects)) for message, subjects in self._changes.items()]


def describe_reason(reason: str | Unsupported | ValidationError) -> str:
    if not isinstance(reason, ValidationError):
        return str(reason)
    error = reason.errors()[0]
    return f"{'.'.join(map(str, error['loc']))} is not valid ({error['msg']})"


def limit_notes(notes: Iterable[str]) -> list[str]:
    """Return as many different notes as a panel or a dashboard can keep."""
    lines = [textwrap.shorten(note, _MAX_LENGTH, placeholder="…") for note in dict.fromkeys(notes)]
    return lines if len(lines) <= MAX_NOTES else [*lines[: MAX_NOTES - 1], f"{len(lines) - MAX_NOTES + 1} more notes."]


def quote(name: str) -> str:
    return f"“{name[:100]}”"


def _line(message: str, subjects: list[str]) -> str:
    if not subjects:
        return f"{message}."
    others = len(subjects) - _MAX_SUBJECTS
    return f"{message}: {', '.join(subjects[:_MAX_SUBJECTS])}{f' and {others} more' if others > 0 else ''}."
