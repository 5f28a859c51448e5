"""Compiles methods of dataclasses at their first call.

Python 3.11 and 3.12 compile up to six methods for each dataclass separately, and most of them are never called. This
replaces a private function of these two versions. Later ones lack it, and compile all methods of a class together.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache, partial
from typing import Any

_Function = Callable[..., Any]


@contextmanager
def deferred_dataclass_methods() -> Iterator[None]:
    """Apply to the dataclasses that are defined meanwhile."""
    namespace = vars(dataclasses)
    if (create := namespace.get("_create_fn")) is None:
        yield
        return
    namespace["_create_fn"] = partial(_defer, create)
    try:
        yield
    finally:
        namespace["_create_fn"] = create


def _defer(create: Callable[..., _Function], name: str, *source: Any, **options: Any) -> _Function:
    if name == "__init__":  # its signature must be right
        return create(name, *source, **options)
    compile_method = cache(partial(create, name, *source, **options))

    def placeholder(self: object, *arguments: object) -> Any:
        method = compile_method()
        for cls in type(self).__mro__:
            if vars(cls).get(name) is placeholder:
                setattr(cls, name, method)
        return method(self, *arguments)

    placeholder.__name__ = name
    return placeholder
