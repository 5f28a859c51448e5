"""The templates of `line_format` and `label_format`."""

from collections.abc import Iterator, Sequence
from contextvars import ContextVar

from spanhouse_runtime.templates.errors import TemplateError
from spanhouse_runtime.templates.execution import expand
from spanhouse_runtime.templates.output import Output
from spanhouse_runtime.templates.parser import parse
from spanhouse_runtime.templates.syntax import Constant, Control, Field, Function, Include, Pipeline, Variable
from spanhouse_runtime.templates.times import Time
from spanhouse_runtime.templates.values import Functions, StringMap

from spanhouse_query.compat.loki.template_functions import FUNCTIONS
from spanhouse_query.store_access.compute_budget import charge

LINE, TIMESTAMP = "__line__", "__timestamp__"
FAILED = "\x1a<failed>"
"""The result of a template that fails for a record."""
_MAX_CHARACTERS = 131_072
_MAX_STEPS = 100_000
_STEPS_PER_CHARGE = 10_000
_OPERATIONS_PER_STEP = 1000

_record: ContextVar[StringMap] = ContextVar("record")
_FUNCTIONS: Functions = {
    **FUNCTIONS,
    LINE: lambda: _record.get()[LINE],
    TIMESTAMP: lambda: Time(int(_record.get()[TIMESTAMP])),
}


class LineTemplate:
    """A parsed template. Raises ValueError. inputs: the labels that it reads, and LINE or TIMESTAMP."""

    def __init__(self, text: str) -> None:
        self._template, self._definitions = parse(text, _FUNCTIONS)
        self.inputs = tuple(dict.fromkeys(_inputs(self._template.body, (".", "$"))))
        self._uncharged_steps = 0

    def expand(self, values: Sequence[str]) -> str:
        """Return the text for the values of the inputs, or FAILED."""
        record = StringMap(zip(self.inputs, values, strict=True))
        token = _record.set(record)
        try:
            output = Output(_MAX_CHARACTERS)
            return expand(
                self._template, self._definitions, _FUNCTIONS, record, output, _MAX_STEPS, on_end=self._charge
            )
        except TemplateError:
            return FAILED
        finally:
            _record.reset(token)

    def _charge(self, steps: int) -> None:
        """Charge the request for an expansion. Its steps include the text that functions read and make."""
        self._uncharged_steps += steps
        if self._uncharged_steps >= _STEPS_PER_CHARGE:
            steps, self._uncharged_steps = self._uncharged_steps, 0
            charge(steps, _OPERATIONS_PER_STEP, "one more step of a template", "filter before it, or simplify it")

    def as_concatenation(self) -> list[str | Field] | None:
        """Return the texts and inputs of a template that only joins them, or None."""
        parts: list[str | Field] = []
        for node in self._template.body:
            match node:
                case str():
                    parts.append(node)
                case Pipeline(((Field(Variable("."), name) | Function("__line__" as name),),), ()):
                    parts.append(Field(Variable("."), name))
                case _:
                    return None
        return parts

    def as_line_search(self) -> str | None:
        """Return the text in `{{ contains "text" __line__ }}`, with which Grafana links a span to its logs, or None."""
        match self._template.body:
            case (Pipeline(((Function("contains"), Constant(str(text)), Function("__line__")),), ()),):
                return text
        return None


def _inputs(node: object, roots: tuple[str, ...]) -> Iterator[str]:
    """Yield what a part of a template reads from the record. roots: the variables that stand for all labels."""
    match node:
        case Field(Variable(root), name) if root in roots:
            yield name
        case (Function("index"), Variable(root), Constant(str(name))) if root in roots:
            yield name
        case Function("__line__" | "__timestamp__" as name):
            yield name
        case Variable(root) if root in roots:
            raise ValueError("name each label that the template reads, as in {{ .status }}")
        case Include():
            raise ValueError("a template cannot include another one")
        case Control(keyword, branches):
            for branch in branches:
                yield from _inputs(branch.pipeline, roots)
                yield from _inputs(branch.body, ("$",) if keyword != "if" and branch.pipeline else roots)
        case Field(inner) | Pipeline(inner):
            yield from _inputs(inner, roots)
        case tuple():
            for part in node:
                yield from _inputs(part, roots)
