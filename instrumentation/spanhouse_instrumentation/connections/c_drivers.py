"""Subclasses for the connections and cursors of sqlite3 and psycopg2, whose classes in C cannot be patched."""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cache, wraps
from typing import Any, NamedTuple

from spanhouse_instrumentation.connections.statements import patch_class


class FactoryParameter(NamedTuple):
    """The parameter with which a program chooses the class of a connection or cursor."""

    base: type
    name: str
    position: int
    accepts_none: bool = False

    def call(self, create: Callable[..., Any], args: Any, kwargs: Any, default: Any = None) -> Any:
        """Call `create` with a factory whose objects can be traced. Invalid values are left to the driver."""
        is_positional = len(args) > self.position
        default = default or self.base
        factory = args[self.position] if is_positional else kwargs.get(self.name, default)
        if factory is None and self.accepts_none:
            factory = default
        if isinstance(factory, type) and issubclass(factory, self.base) and not factory.__dictoffset__:
            factory = _subclass_with_attributes(factory)  # type: ignore[arg-type]  # classes are hashable
        if is_positional:
            return create(*args[: self.position], factory, *args[self.position + 1 :], **kwargs)
        return create(*args, **{**kwargs, self.name: factory})


def create_opener(connections: FactoryParameter, cursors: FactoryParameter) -> Callable[..., Any]:
    """Return a function that calls a driver's `connect`, so that the connection and its cursors can be traced."""

    def cursor(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        default = self.cursor_factory if cursors.accepts_none else None  # only psycopg2 has both
        return cursors.call(super(traced_base, self).cursor, args, kwargs, default)

    traced_base: Any = _subclass(connections.base, cursor=cursor, __slots__=())

    def add_shortcut(name: str) -> None:
        @wraps(getattr(connections.base, name))
        def execute(self: Any, /, *args: Any, **kwargs: Any) -> Any:
            new_cursor = cursor(self)
            patch_class(type(new_cursor))
            return getattr(cursors.base, name)(new_cursor, *args, **kwargs)

        setattr(traced_base, name, execute)

    if sys.version_info >= (3, 11):  # noqa: UP036  # sqlite3 no longer calls `cursor` for the cursor that these return
        for name in vars(connections.base).keys() & {"execute", "executemany", "executescript"}:
            add_shortcut(name)

    def open_connection(connect: Callable[..., Any], args: Any, kwargs: Any) -> Any:
        connection = connections.call(connect, args, kwargs, traced_base)
        if not isinstance(connection, traced_base):
            # The program's class can choose a factory in its own `cursor`, so ours has to run after that.
            _replace_base(type(connection), connections.base, traced_base)
        return connection

    return open_connection


def _replace_base(cls: type, old: type, new: type) -> None:
    for ancestor in cls.__mro__:
        if old in ancestor.__bases__:
            with suppress(TypeError):  # another class in C
                ancestor.__bases__ = tuple(new if base is old else base for base in ancestor.__bases__)


@cache
def _subclass_with_attributes(base: type) -> type:
    return _subclass(base)


def _subclass(base: type, **members: Any) -> type:
    return type(base.__name__, (base,), {"__module__": base.__module__, "__doc__": base.__doc__, **members})
