"""Finds the mistakes in a template that would make an expansion fail.

All branches run with example data and the real functions. An error counts only if other data would not avoid it: a
MismatchError, or an error that constants cause.
"""

import inspect
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from spanhouse_runtime.invisible_characters import name_invisible
from spanhouse_runtime.templates.errors import MismatchError, TemplateError, limit_steps
from spanhouse_runtime.templates.execution import items_of
from spanhouse_runtime.templates.syntax import (
    Body,
    Constant,
    Control,
    Definitions,
    Field,
    Function,
    Include,
    Operand,
    Pipeline,
    Template,
    Variable,
)
from spanhouse_runtime.templates.times import Time
from spanhouse_runtime.templates.values import (
    Functions,
    HasMethods,
    Struct,
    call,
    convert,
    field_of,
    parameter_types,
    type_name,
)

_MAX_STEPS = 1_000_000
_EXAMPLES: dict[object, object] = {str: "1", int: 1, float: 1.0, bool: True, Time: Time(0)}
_FAIL_BY_FIRST_ARGUMENT = ("match", "reReplaceAll", "tz")
_COMPARING = ("eq", "ne", "index", "match", "label", "query", "routeLabels", "stringSlice")
_COLLECTING = ("dict", "args", "list")


class _Value(NamedTuple):
    """What is known about an expression of a template without running it.

    example: a value of the same type, or None if the type is unknown.
    is_constant: whether it is the value.
    """

    example: object = None
    is_constant: bool = False


_UNKNOWN = _Value()
type _Declaration = tuple[str, int, str]
"""The definition, offset and name of a variable."""
type _Scope = dict[str, tuple[_Declaration, _Value]]


def find_problems(
    template: Template, definitions: Definitions, functions: Functions, data: Struct, variables: Mapping[str, object]
) -> list[str]:
    """Return the problems of a template and of the definitions that it includes. data, variables: examples."""
    scope = {name: (("", -1, name), _Value(value)) for name, value in {"$": data, **variables}.items()}
    # In a loop, an assignment changes what earlier actions see, so this repeats until all assignments are known.
    assigned: dict[_Declaration, _Value] = {}
    while True:
        previous = dict(assigned)
        inspection = _Inspection(definitions, functions, template.source, assigned)
        with limit_steps(_MAX_STEPS):
            inspection.run(template.body, _Value(data), dict(scope))
        if assigned == previous:
            return list(dict.fromkeys(inspection.problems))


class _Inspection:
    def __init__(
        self, definitions: Definitions, functions: Functions, source: str, assigned: dict[_Declaration, _Value]
    ) -> None:
        self.problems: list[str] = []
        self._definitions = definitions
        self._functions = functions
        self._assigned = assigned
        self._name, self._source, self._offset = "", source, 0
        self._conditions = 0
        self._conditions_at_include: dict[str, int] = {}

    def run(self, body: Body, dot: _Value, scope: _Scope) -> None:
        for node in body:
            if isinstance(node, Pipeline):
                self._pipeline(node, dot, scope)
            elif isinstance(node, Include):
                self._include(node, dot, scope)
            elif isinstance(node, Control):
                self._conditions += 1
                self._control(node, dot, dict(scope))
                self._conditions -= 1

    def _include(self, node: Include, dot: _Value, scope: _Scope) -> None:
        argument = self._pipeline(node.argument, dot, scope) if node.argument else _Value(None, is_constant=True)
        self._offset = node.offset
        if (template := self._definitions.get(node.name)) is None:
            self._report(f'the template "{node.name}" is not defined')
        elif node.name not in self._conditions_at_include:
            caller = self._name, self._source
            self._name, self._source = node.name, template.source
            self._conditions_at_include[node.name] = self._conditions
            self.run(template.body, argument, {"$": ((node.name, -1, "$"), argument)})
            del self._conditions_at_include[node.name]
            self._name, self._source = caller
        elif self._conditions_at_include[node.name] == self._conditions:
            self._report(f'the template "{node.name}" includes itself without an end')

    def _control(self, node: Control, dot: _Value, scope: _Scope) -> None:
        for branch in node.branches:
            if branch.pipeline is None:
                self.run(branch.body, dot, dict(scope))
            elif node.keyword == "range":
                key, item = self._item(self._commands(branch.pipeline, dot, scope))
                self._assign(branch.pipeline, (item, key), scope)
                self.run(branch.body, item, dict(scope))
            else:
                value = self._pipeline(branch.pipeline, dot, scope)
                if not (value.is_constant and value.example in (None, "")):  # a test for an optional argument
                    self.run(branch.body, value if node.keyword == "with" else dot, dict(scope))

    def _item(self, collection: _Value) -> tuple[_Value, _Value]:
        """Return a key and an item that stand for all those of a collection."""
        try:
            pairs = list(items_of(1 if type(collection.example) is int else collection.example))
        except ValueError as error:
            self._report(error)
            pairs = []
        return _any_of([key for key, _ in pairs]), _any_of([item for _, item in pairs])

    def _pipeline(self, pipeline: Pipeline, dot: _Value, scope: _Scope) -> _Value:
        value = self._commands(pipeline, dot, scope)
        self._assign(pipeline, (value,), scope)
        return value

    def _assign(self, pipeline: Pipeline, values: Sequence[_Value], scope: _Scope) -> None:
        for name, value in zip(reversed(pipeline.variables), values, strict=False):
            if pipeline.declares:
                scope[name] = (self._name, pipeline.offset, name), value
            elif name in scope:
                declaration = scope[name][0]
                self._assigned[declaration] = _any_of([self._assigned.get(declaration, value).example, value.example])
            else:
                self._report(f"the variable {name} is not defined")

    def _commands(self, pipeline: Pipeline, dot: _Value, scope: _Scope) -> _Value:
        piped: list[_Value] = []
        for operand, *arguments in pipeline.commands:
            self._offset = pipeline.offset
            values = [self._evaluate(argument, dot, scope) for argument in arguments]
            piped = [self._evaluate(operand, dot, scope, values + piped)]
        return piped[0]

    def _evaluate(self, operand: Operand, dot: _Value, scope: _Scope, arguments: Sequence[_Value] = ()) -> _Value:
        try:
            return self._operand(operand, dot, scope, arguments)
        except ValueError as error:
            self._report(error)
            return _UNKNOWN

    def _operand(self, operand: Operand, dot: _Value, scope: _Scope, arguments: Sequence[_Value]) -> _Value:
        match operand:
            case Function("and" | "or" as name):
                if not arguments:
                    raise MismatchError(f"{name}: wrong number of arguments")
                return _any_of([argument.example for argument in arguments])
            case Function(name):
                return self._call(name, self._functions[name], arguments)
            case Field(receiver, name):
                if (value := self._evaluate(receiver, dot, scope)) == _UNKNOWN:
                    return _UNKNOWN
                if isinstance(value.example, HasMethods) and name in value.example.methods:
                    return self._call(name, value.example.methods[name], [value, *arguments])
                value = _Value(field_of(value.example, name))
            case Variable("."):
                value = dot
            case Variable(name):
                declaration, value = scope.get(name, (None, _UNKNOWN))
                if declaration and declaration in self._assigned:
                    value = _any_of([value.example, self._assigned[declaration].example])
            case Constant():
                value = _Value(operand.value, is_constant=True)
            case Pipeline():
                value = self._pipeline(operand, dot, scope)
        if arguments:
            subject = operand.name if isinstance(operand, Field | Variable) else "this value"
            raise MismatchError(f"{subject} is not a function or method, so it takes no arguments")
        return value

    def _call(self, name: str, function: Callable[..., object], arguments: Sequence[_Value]) -> _Value:
        kinds = parameter_types(name, function, len(arguments))
        examples = [_example(name, argument, kind) for argument, kind in zip(arguments, kinds, strict=True)]
        if name == "index" and len(examples) == 2 and isinstance(examples[0], list) and isinstance(examples[1], int):
            return self._item(arguments[0])[1]
        if name == "slice" and isinstance(examples[0], list):
            return _Value(examples[0])
        is_constant = bool(arguments) and all(argument.is_constant for argument in arguments)
        try:
            if None not in examples or name in _COLLECTING:
                result = call(name, function, examples)
                return _Value(result, is_constant and name != "routeLabels" and isinstance(result, str | int | float))
        except MismatchError:
            raise
        except ValueError:
            if is_constant or (name in _FAIL_BY_FIRST_ARGUMENT and arguments[0].is_constant):
                raise
        return _Value(_EXAMPLES.get(inspect.signature(function).return_annotation))

    def _report(self, problem: object) -> None:
        prefix = f'definition "{self._name}": ' if self._name else ""
        self.problems.append(f"{prefix}{TemplateError.at(self._source, self._offset, problem)}")


def _example(function: str, argument: _Value, kind: type) -> object:
    """Return what a function gets for an argument. Raises ValueError."""
    if argument == _UNKNOWN:
        return _EXAMPLES.get(kind)
    if argument.is_constant and function in _COMPARING and (character := name_invisible(str(argument.example))):
        raise ValueError(f"{function}: an argument has {character}")
    return convert(function, "1" if argument == _Value("") else argument.example, kind)


def _any_of(examples: Sequence[object]) -> _Value:
    """Return a value that stands for several, which is unknown if their types differ."""
    return _Value(examples[0]) if len(set(map(_shape, examples))) == 1 else _UNKNOWN


def _shape(example: object) -> object:
    if isinstance(example, Struct):
        return tuple(example.fields)
    if isinstance(example, list | dict):
        return type(example), frozenset(map(_shape, example.values() if isinstance(example, dict) else example))
    return type_name(type(example))
