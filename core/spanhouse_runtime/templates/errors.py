"""Errors of templates, and the limit on the work of one expansion.

Tenants can send templates through the API, and these run in the process that evaluates the rules of all tenants.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_steps_left: ContextVar[int] = ContextVar("steps_left")


class TemplateError(ValueError):
    """Raised if a template cannot be parsed or expanded. The message names the position in the template."""

    @classmethod
    def at(cls, source: str, offset: int, problem: object) -> TemplateError:
        line, column = source.count("\n", 0, offset) + 1, offset - source.rfind("\n", 0, offset)
        return cls(f"template line {line}, column {column}: {problem}")


class MismatchError(ValueError):
    """Raised for a field, a type or a number of arguments that is wrong whatever the alerts contain."""


@contextmanager
def limit_steps(max_steps: int, on_end: Callable[[int], None] | None = None) -> Iterator[None]:
    """Limit the work of an expansion. A step is an operand, an iteration, or 16 characters that are processed.

    on_end: gets the number of steps that were spent.
    """
    token = _steps_left.set(max_steps)
    try:
        yield
    finally:
        steps = max_steps - _steps_left.get()
        _steps_left.reset(token)
        if on_end:
            on_end(steps)


def spend(steps: int = 1, *, characters: int = 0) -> None:
    """Count work of the current expansion. Raises ValueError if it exceeds the limit."""
    steps_left = _steps_left.get() - steps - characters // 16
    if steps_left < 0:
        raise ValueError("the template needs too many steps")
    _steps_left.set(steps_left)
