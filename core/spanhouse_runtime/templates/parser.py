"""Parser for the language of Go's package text/template."""

from collections.abc import Container, Iterable
from typing import NoReturn

from spanhouse_runtime.templates.errors import TemplateError
from spanhouse_runtime.templates.lexer import Token, constant_value, tokenize
from spanhouse_runtime.templates.syntax import (
    Body,
    Branch,
    Constant,
    Control,
    Definitions,
    Field,
    Function,
    Include,
    Node,
    Operand,
    Pipeline,
    Template,
    Variable,
)

_MAX_NESTING = 50
_NAMED_CONSTANTS = {"true": True, "false": False, "nil": None}


def parse(source: str, functions: Container[str], variables: Iterable[str] = ()) -> tuple[Template, Definitions]:
    """Return a template and the definitions in it. variables: those that exist at its start. Raises TemplateError."""
    parser = _Parser(source, functions)
    return parser.template(variables, until="end of text"), parser.definitions


class _Parser:
    def __init__(self, source: str, functions: Container[str]) -> None:
        self.definitions: dict[str, Template] = {}
        self._source = source
        self._functions = functions
        self._tokens = list(tokenize(source))[::-1]
        self._variables: list[str] = []
        self._includes: list[Include] = []
        self._is_in_range = False
        self._depth = 0

    def template(self, variables: Iterable[str] = (), until: str = "end") -> Template:
        outer = self._variables, self._includes, self._is_in_range
        self._variables, self._includes, self._is_in_range = ["$", *variables], [], False
        body, _ = self._body(until)
        template = Template(self._source, body, tuple(self._includes))
        self._variables, self._includes, self._is_in_range = outer
        return template

    def _body(self, *terminators: str) -> tuple[Body, str]:
        """Parse up to `{{ end }}`, `{{ else` or the end of the text, and return which of them it was."""
        self._descend()
        nodes: list[Node] = []
        while (token := self._tokens.pop()).kind != "end":
            if token.kind == "text":
                nodes.append(token.text)
            elif self._next.text in ("end", "else"):
                token = self._tokens.pop()
                break
            else:
                nodes += self._action()
        terminator = token.text or "end of text"
        if terminator not in terminators:
            self._fail(token, f"unexpected {{{{ {token.text} }}}}" if token.text else "{{ end }} is missing")
        if terminator == "end":
            self._expect("close")
        self._depth -= 1
        return tuple(nodes), terminator

    def _action(self) -> list[Node]:
        if self._next.text not in ("if", "with", "range", "break", "continue", "define", "block", "template"):
            return [self._pipeline()]
        token = self._tokens.pop()
        if token.text in ("if", "with", "range"):
            return [self._control(token.text)]
        if token.text in ("break", "continue"):
            if not self._is_in_range:
                self._fail(token, f"{token.text} is only allowed in range")
            self._expect("close")
            return [Control(token.text)]
        name = str(self._constant(self._expect("string")))
        if token.text == "define":
            if self._depth > 1:
                self._fail(token, "define is only allowed at the top level")
            self._expect("close")
            self._define(token, name)
            return []
        include = Include(name, None if self._accept("close") else self._pipeline(), token.offset)
        self._includes.append(include)
        if token.text == "block":
            self._define(token, name)
        return [include]

    def _define(self, token: Token, name: str) -> None:
        template, previous = self.template(), self.definitions.get(name)
        if previous is None or _is_blank(previous):
            self.definitions[name] = template
        elif not _is_blank(template):
            self._fail(token, f'the template "{name}" is defined twice')

    def _control(self, keyword: str) -> Control:
        variable_count, was_in_range = len(self._variables), self._is_in_range
        branches: list[Branch] = []
        terminator = ""
        while not branches or (terminator == "else" and keyword != "range" and self._accept("word", keyword)):
            pipeline = self._pipeline(max_variables=2 if keyword == "range" else 1)
            self._is_in_range = was_in_range or keyword == "range"
            body, terminator = self._body("else", "end")
            branches.append(Branch(pipeline, body))
        self._is_in_range = was_in_range
        if terminator == "else":
            self._expect("close")
            branches.append(Branch(None, self._body("end")[0]))
        del self._variables[variable_count:]
        return Control(keyword, tuple(branches))

    def _pipeline(self, until: str = "close", max_variables: int = 1) -> Pipeline:
        self._descend()
        start = self._next
        variables, declares = [], False
        if start.kind == "variable" and self._tokens[-2].kind in (":=", "=", ","):
            variables.append(self._tokens.pop().text)
            if max_variables == 2 and self._accept(","):
                variables.append(self._expect("variable").text)
            declares = not self._accept("=") and bool(self._expect(":="))
            self._variables += variables
        commands = [self._command(until)]
        while self._accept("|") and self._next.kind != until:
            token = self._next
            commands.append(self._command(until))
            if isinstance(commands[-1][0], Constant) or token.kind == ".":
                self._fail(token, f"{token.text} is not a function")
        self._expect(until)
        self._depth -= 1
        return Pipeline(tuple(commands), tuple(variables), declares, start.offset)

    def _command(self, until: str) -> tuple[Operand, ...]:
        operands = [self._operand()]
        while self._next.kind not in ("|", until) and self._next.follows_space:
            operands.append(self._operand())
        return tuple(operands)

    def _operand(self) -> Operand:
        first = self._tokens.pop()
        operand = self._term(first)
        while self._next.kind == "field" and not self._next.follows_space:
            if isinstance(operand, Constant) or first.kind == ".":
                self._fail(self._next)
            operand = Field(operand, self._tokens.pop().text[1:])
        return operand

    def _term(self, token: Token) -> Operand:
        match token.kind:
            case "(":
                return self._pipeline(until=")")
            case ".":
                return Variable(".")
            case "field":
                return Field(Variable("."), token.text[1:])
            case "string" | "character" | "number":
                return Constant(self._constant(token))
            case "variable":
                if token.text not in self._variables:
                    self._fail(token, f"the variable {token.text} is not defined")
                return Variable(token.text)
        if token.kind != "word":
            self._fail(token)
        if token.text in _NAMED_CONSTANTS:
            return Constant(_NAMED_CONSTANTS[token.text])
        if token.text not in self._functions and token.text not in ("and", "or"):
            self._fail(token, f'the function "{token.text}" is unknown or not supported')
        return Function(token.text)

    def _constant(self, token: Token) -> object:
        try:
            return constant_value(token)
        except ValueError as error:
            self._fail(token, str(error))

    def _descend(self) -> None:
        self._depth += 1
        if self._depth > _MAX_NESTING:
            self._fail(self._next, f"the template is nested more than {_MAX_NESTING} levels deep")

    @property
    def _next(self) -> Token:
        return self._tokens[-1]

    def _accept(self, kind: str, text: str | None = None) -> Token | None:
        return self._tokens.pop() if self._next.kind == kind and text in (None, self._next.text) else None

    def _expect(self, kind: str) -> Token:
        return self._accept(kind) or self._fail(self._next)

    def _fail(self, token: Token, problem: str = "") -> NoReturn:
        raise TemplateError.at(self._source, token.offset, problem or f"unexpected {token.text.strip()}")


def _is_blank(template: Template) -> bool:
    return all(isinstance(node, str) and node.isspace() for node in template.body)
