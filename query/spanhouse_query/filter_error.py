"""The errors that `filters` raises, and that `http_api` converts to a response."""

from collections.abc import Sequence


class FilterError(ValueError):
    """Syntax error in a filter or TraceQL query.

    position: index of the erroneous character. expected: strings or descriptions of what could be there instead.
    """

    def __init__(self, position: int, text: str, expected: Sequence[str], *, hint: str = "") -> None:
        *others, last = [item if " " in item else f"'{item}'" for item in expected]
        choices = f"{', '.join(others)} or {last}" if others else last
        advice = f" ({hint})" if hint else ""
        super().__init__(f"at position {position}: found {text}, expected {choices}{advice}")
        self.position = position
        self.expected = list(expected)


class FilterTooLarge(FilterError):
    """A query that exceeds a limit of its syntax at a position. limit: such as `20 stages`."""

    def __init__(self, position: int, limit: str) -> None:
        ValueError.__init__(self, f"at position {position}: a query can have at most {limit}")
        self.position = position
        self.expected = []
