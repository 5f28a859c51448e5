"""Expands a parsed template with data."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import chain

from spanhouse_runtime.templates.errors import TemplateError, limit_steps, spend
from spanhouse_runtime.templates.markup import Markup
from spanhouse_runtime.templates.output import Output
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
from spanhouse_runtime.templates.values import Functions, HasMethods, call, field_of, type_name

_MAX_DEPTH = 100


def expand(
    template: Template,
    definitions: Definitions,
    functions: Functions,
    data: object,
    output: Output,
    max_steps: int,
    variables: Mapping[str, object] | None = None,
    on_end: Callable[[int], None] | None = None,
) -> str:
    """Return the text of a template. Raises TemplateError. on_end: gets the number of steps that were spent."""
    execution = _Execution(definitions, functions, output, template.source, {"$": data, **(variables or {})})
    try:
        with limit_steps(max_steps, on_end):
            execution.run(template.body, data)
    except (ValueError, OverflowError) as error:
        raise TemplateError.at(execution.source, execution.offset, error) from error
    except RecursionError:
        raise TemplateError.at(execution.source, execution.offset, "a value is nested too deeply") from None
    return output.text()


class _Execution:
    """The state of one expansion. source, offset: the position of the current action, for errors."""

    def __init__(
        self, definitions: Definitions, functions: Functions, output: Output, source: str, variables: dict[str, object]
    ) -> None:
        self.source, self.offset = source, 0
        self._definitions = definitions
        self._functions = functions
        self._output = output
        self._scopes = [variables]
        self._depth = 0

    def run(self, body: Body, dot: object) -> str:
        """Write the text of a body. Return `break` or `continue` if one of them ended it."""
        self._depth += 1
        if self._depth > _MAX_DEPTH:
            raise ValueError(f"templates and blocks are nested more than {_MAX_DEPTH} levels deep")
        jump = ""
        for node in body:
            spend()
            if isinstance(node, str):
                self._output.write(node)
            elif isinstance(node, Pipeline):
                value = self._pipeline(node, dot)
                if not node.variables:
                    self._output.write_value(value)
            elif isinstance(node, Include):
                self._include(node, dot)
            elif jump := self._control(node, dot) if node.branches else node.keyword:
                break
        self._depth -= 1
        return jump

    def _include(self, node: Include, dot: object) -> None:
        self.offset = node.offset
        if (template := self._definitions.get(node.name)) is None:
            raise ValueError(f'the template "{node.name}" is not defined')
        argument = self._pipeline(node.argument, dot) if node.argument else None
        caller = self.source, self._scopes
        self.source, self.offset, self._scopes = template.source, 0, [{"$": argument}]
        self.run(template.body, argument)
        self.source, self._scopes = caller
        self.offset = node.offset

    def _control(self, node: Control, dot: object) -> str:
        self._scopes.append({})
        jump = ""
        for branch in node.branches:
            if branch.pipeline is None:
                jump = self.run(branch.body, dot)
            elif node.keyword == "range":
                if self._range(branch.pipeline, branch.body, dot):
                    break
            elif value := self._pipeline(branch.pipeline, dot):
                jump = self.run(branch.body, value if node.keyword == "with" else dot)
                break
        self._scopes.pop()
        return jump

    def _range(self, pipeline: Pipeline, body: Body, dot: object) -> bool:
        """Run a body for each item, and return whether there was one."""
        has_items = False
        for key, item in items_of(self._pipeline(pipeline, dot)):
            spend()
            has_items = True
            for name, value in zip(reversed(pipeline.variables), (item, key), strict=False):
                self._scope_of(name)[name] = value
            self._scopes.append({})
            jump = self.run(body, item)
            self._scopes.pop()
            if jump == "break":
                break
        return has_items

    def _pipeline(self, pipeline: Pipeline, dot: object) -> object:
        piped: tuple[object, ...] = ()
        for operand, *arguments in pipeline.commands:
            self.offset = pipeline.offset
            piped = (self._evaluate(operand, dot, arguments, piped),)
        for name in pipeline.variables:
            (self._scopes[-1] if pipeline.declares else self._scope_of(name))[name] = piped[0]
        return piped[0]

    def _evaluate(
        self, operand: Operand, dot: object, arguments: Sequence[Operand] = (), piped: tuple[object, ...] = ()
    ) -> object:
        spend()
        values = (self._evaluate(argument, dot) for argument in arguments)
        match operand:
            case Function("and" | "or" as name):
                if not arguments and not piped:
                    raise ValueError(f"{name}: wrong number of arguments")
                return _short_circuit(name, chain(values, piped))
            case Function(name):
                return call(name, self._functions[name], [*values, *piped])
            case Field(receiver, name):
                value = self._evaluate(receiver, dot)
                if isinstance(value, HasMethods) and name in value.methods:
                    return call(name, value.methods[name], [value, *values, *piped])
                value = field_of(value, name)
            case Variable(name):
                value = dot if name == "." else self._scope_of(name)[name]
            case Constant(str(text)) if self._output.has_markup:
                value = Markup(text)
            case Constant():
                value = operand.value
            case Pipeline():
                value = self._pipeline(operand, dot)
        if arguments or piped:
            raise ValueError("only functions and methods take arguments")
        return value

    def _scope_of(self, variable: str) -> dict[str, object]:
        for scope in reversed(self._scopes):
            if variable in scope:
                return scope
        raise ValueError(f"the variable {variable} is not defined")


def _short_circuit(name: str, values: Iterable[object]) -> object:
    """Return the first value that decides `and` or `or`, or else the last one."""
    value = None
    for value in values:
        if bool(value) == (name == "or"):
            break
    return value


def items_of(collection: object) -> Iterable[tuple[object, object]]:
    if isinstance(collection, dict):
        spend(characters=len(collection))
        return sorted(collection.items())
    if isinstance(collection, list) or collection is None:
        return enumerate(collection or ())
    if type(collection) is int:
        return enumerate(range(collection))
    raise ValueError(f"range cannot iterate over a value of type {type_name(type(collection))}")
