"""The values that templates work with, and calls of functions with them.

Templates reach only the entries of maps, the fields of a Struct and the functions in `methods`. No name in a template
is ever looked up as a Python attribute.
"""

import inspect
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from typing import Any, ClassVar

from spanhouse_runtime.templates.errors import MismatchError, spend
from spanhouse_runtime.type_aliases import resolve

type Functions = Mapping[str, Callable[..., object]]


class Struct:
    """A value with named fields."""

    def __init__(self, **fields: Any) -> None:
        self.fields = fields


class HasMethods:
    """A value with methods. methods: functions that take the value as their first argument."""

    methods: ClassVar[Functions] = {}


class NamedNumber(HasMethods, int):
    """A month or a weekday. Unlike in Go, it also stands for its name where a string is expected."""

    names: ClassVar[Sequence[str]]

    def text(self) -> str:
        return self.names[self]

    methods: ClassVar[Functions] = {"String": text}


class Bytes(list[int]):
    """A slice of bytes, which `%s` writes as text."""


class StringMap(dict[str, str]):
    """A map in which missing entries are empty strings."""

    def __missing__(self, key: str) -> str:
        return ""


def field_of(value: object, name: str) -> object:
    """Return a field of a struct or an entry of a map. Raises ValueError."""
    if isinstance(value, dict):
        return value[name] if isinstance(value, StringMap) else value.get(name)
    if isinstance(value, Struct) and name in value.fields:
        return value.fields[name]
    raise MismatchError(f"a value of type {type_name(type(value))} has no field {name}")


def type_name(kind: type) -> str:
    """Return the name that Go has for a type."""
    names = {bool: "bool", str: "string", float: "float64", list: "slice", dict: "map", Struct: "struct"}
    if kind is type(None):
        return "nil"
    return next((name for base, name in names.items() if issubclass(kind, base)), kind.__name__)


def call(name: str, function: Callable[..., object], arguments: Sequence[object]) -> object:
    """Call a function after checking the arguments against its annotations. Raises ValueError."""
    kinds = parameter_types(name, function, len(arguments))
    arguments = [convert(name, argument, kind) for argument, kind in zip(arguments, kinds, strict=True)]
    # Functions count their work on slices and maps themselves, because `len` and `index` need none.
    spend(characters=sum(len(argument) for argument in arguments if isinstance(argument, str)))
    try:
        return function(*arguments)
    except MismatchError as error:
        raise MismatchError(f"{name}: {error}") from error
    except (ValueError, OverflowError) as error:
        raise ValueError(f"{name}: {error}") from error


def parameter_types(name: str, function: Callable[..., object], count: int) -> list[type]:
    """Return the classes that a function expects for a number of arguments. Raises MismatchError."""
    types, variadic_type = _parameter_types(function)
    if count < len(types) or (count > len(types) and variadic_type is None):
        raise MismatchError(f"{name}: wrong number of arguments")
    return types + [variadic_type or object] * (count - len(types))


def convert(name: str, argument: object, kind: type) -> object:
    """Return an argument of the function `name` as an instance of a class. Raises MismatchError."""
    if isinstance(argument, kind):
        return argument
    if kind is str and isinstance(argument, NamedNumber):
        return argument.text()
    if kind is Bytes and argument is None:
        return Bytes()
    if kind is int and isinstance(argument, float) and argument.is_integer():
        return int(argument)  # a constant such as 28800e9
    raise MismatchError(f"{name}: expected a value of type {type_name(kind)}, got {type_name(type(argument))}")


@cache
def _parameter_types(function: Callable[..., object]) -> tuple[list[type], type | None]:
    """Return the classes of a function's required parameters, and that of its variadic parameter."""
    types, variadic_type = [], None
    for parameter in inspect.signature(function).parameters.values():
        annotation = object if parameter.annotation in (parameter.empty, Any) else resolve(parameter.annotation)
        kind = getattr(annotation, "__origin__", annotation)
        if parameter.kind is parameter.VAR_POSITIONAL:
            variadic_type = kind
        else:
            types.append(kind)
    return types, variadic_type
