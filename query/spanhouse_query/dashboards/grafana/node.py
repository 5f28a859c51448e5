"""Reading of JSON without a fixed schema."""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Node:
    """A JSON value. Parts that are missing or have an unexpected type are empty.

    Versions of Grafana, plugins and generators disagree on types: a number can be a string, and a list can be null.
    """

    value: Any = None

    def __getitem__(self, path: str) -> Node:
        """Return the value at a path of keys that are separated by dots."""
        value = self.value
        for key in path.split("."):
            value = value.get(key) if isinstance(value, dict) else None
        return Node(value)

    def __iter__(self) -> Iterator[Node]:
        return map(Node, self.value if isinstance(self.value, list) else ())

    def __bool__(self) -> bool:
        return bool(self.value)

    @property
    def fields(self) -> dict[str, Any]:
        return self.value if isinstance(self.value, dict) else {}

    @property
    def first(self) -> Node:
        """The first item of a list, or the value itself if it is no list."""
        return next(iter(self), Node()) if isinstance(self.value, list) else self

    @property
    def text(self) -> str:
        return str(self.value) if type(self.value) in (str, int, float) else ""

    @property
    def number(self) -> float | None:
        try:
            number = float(self.text.removesuffix("px"))
        except ValueError:
            return None
        return number if math.isfinite(number) else None
