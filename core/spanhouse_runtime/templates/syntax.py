"""The syntax tree of a template."""

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Constant:
    value: object


@dataclass(frozen=True, slots=True)
class Variable:
    """A variable such as `$labels`, or the current value, which has the name `.`."""

    name: str


@dataclass(frozen=True, slots=True)
class Function:
    name: str


@dataclass(frozen=True, slots=True)
class Field:
    """A field, map entry or method of a value."""

    receiver: Operand
    name: str


@dataclass(frozen=True, slots=True)
class Pipeline:
    """Commands, each of which gets the result of the previous one as its last argument.

    commands: each is an operand and its arguments. variables: get the result. declares: whether these are new.
    offset: position in the source.
    """

    commands: tuple[tuple[Operand, ...], ...]
    variables: tuple[str, ...]
    declares: bool
    offset: int


@dataclass(frozen=True, slots=True)
class Branch:
    """A part of `if`, `with` or `range`. The final `else` has no pipeline."""

    pipeline: Pipeline | None
    body: Body


@dataclass(frozen=True, slots=True)
class Control:
    """`if`, `with` or `range` with its alternatives, or `break` or `continue`, which have no branches."""

    keyword: str
    branches: tuple[Branch, ...] = ()


@dataclass(frozen=True, slots=True)
class Include:
    """The action `template`."""

    name: str
    argument: Pipeline | None
    offset: int


type Operand = Constant | Variable | Function | Field | Pipeline
type Node = str | Pipeline | Control | Include
type Body = tuple[Node, ...]


@dataclass(frozen=True, slots=True)
class Template:
    """A parsed text or definition. includes: the actions `template` in its body."""

    source: str
    body: Body
    includes: tuple[Include, ...]


type Definitions = Mapping[str, Template]
