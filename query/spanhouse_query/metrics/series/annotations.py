"""Warnings and notices (infos) about a PromQL query.

Prometheus' API returns them beside the result, and Grafana shows them. The messages are Prometheus' own, without the
position in the expression, because the parser does not report the position.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field

MAX_ANNOTATIONS = 10


@dataclass(frozen=True, slots=True)
class Annotations:
    """The distinct warnings and notices about a PromQL query, in the order in which they were added."""

    warnings: dict[str, None] = field(default_factory=dict)
    infos: dict[str, None] = field(default_factory=dict)

    def as_lists(self) -> dict[str, list[str]]:
        """Return the lists `warnings` and `infos` for a query response, at most `MAX_ANNOTATIONS` of each.

        Empty lists are left out.
        """
        kinds = {"warnings": (self.warnings, "warning"), "infos": (self.infos, "info")}
        return {name: _truncate(list(texts), kind) for name, (texts, kind) in kinds.items() if texts}


_current: ContextVar[Annotations | None] = ContextVar("annotations", default=None)


@contextmanager
def collect_annotations() -> Iterator[Annotations]:
    """Collect the warnings and notices about a query that are added within the context.

    This includes those from tasks and threads that are started within the context.
    """
    annotations = Annotations()
    token = _current.set(annotations)
    try:
        yield annotations
    finally:
        _current.reset(token)


def add_warning(text: str, *, language: str = "PromQL") -> None:
    """Add a warning to the current query, because its result is probably not what the user wants."""
    if (annotations := _current.get()) is not None:
        annotations.warnings[f"{language} warning: {text}"] = None


def add_info(text: str) -> None:
    """Add a notice to the current query, because its result may be misunderstood."""
    if (annotations := _current.get()) is not None:
        annotations.infos[f"PromQL info: {text}"] = None


def _truncate(texts: list[str], kind: str) -> list[str]:
    more = len(texts) - MAX_ANNOTATIONS
    return [*texts[:MAX_ANNOTATIONS], f"{more} more {kind} annotations omitted"] if more > 0 else texts
