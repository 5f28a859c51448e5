"""Parsing functions that the filter language and TraceQL have in common, such as for lists and operators."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager

from spanhouse_query.filters.ast import And, HasRelative, Node, Not, Or, Relative
from spanhouse_query.filters.lexer import Dialect, Token, tokenize

_MAX_DEPTH = 40
# Each change makes the syntax tree deeper, which the compiler descends recursively.
_MAX_CHANGES = 100


class Tokens:
    """The tokens of a filter or TraceQL query, which a parser reads from left to right."""

    def __init__(self, text: str, dialect: Dialect) -> None:
        self._tokens = tokenize(text, dialect)
        self._depth = 0
        self._changes = 0
        self.index = 0

    @property
    def next(self) -> Token:
        """The next token of the query. After the last token, its kind is `end`."""
        return self._tokens[self.index]

    @property
    def after_next(self) -> Token:
        return self._tokens[min(self.index + 1, len(self._tokens) - 1)]

    @property
    def rest(self) -> Sequence[Token]:
        return self._tokens[self.index :]

    def since(self, index: int) -> Sequence[Token]:
        """Return the tokens that were read since `index` had this value."""
        return self._tokens[index : self.index]

    def take(self) -> Token:
        token = self.next
        self.index += token.kind != "end"
        return token

    def accept[Text: str](self, *texts: Text) -> Text | None:
        """Read the next token if its text is one of the given strings. Returns this text, otherwise None."""
        text = next((text for text in texts if text == self.next.text), None)
        if text is not None:
            self.take()
        return text

    def expect[Text: str](self, *texts: Text) -> Text:
        """Read the next token, and return its text. Raises FilterError if it is none of the given strings."""
        text = self.accept(*texts)
        if text is None:
            raise self.next.error(*texts)
        return text

    def expect_end(self, *others: str) -> None:
        """Raise FilterError if the query continues. others: strings that could also have been next."""
        if self.next.kind != "end":
            raise self.next.error(*others, "the end")

    @contextmanager
    def nesting(self) -> Iterator[None]:
        """Limit how deeply parts of a query are nested. Raises FilterError if there are too many levels."""
        self._depth += 1
        if self._depth > _MAX_DEPTH:
            raise self.next.exceeds(f"{_MAX_DEPTH} nested levels of brackets, negations and conditions")
        try:
            yield
        finally:
            self._depth -= 1

    def parse_parentheses[T](self, item: Callable[[], T]) -> T:
        """Parse a part of the query that is in parentheses. item: function that parses what is inside."""
        self.expect("(")
        value = item()
        self.expect(")")
        return value

    def parse_list[T](self, item: Callable[[], T], limit: int | None = None) -> tuple[T, ...]:
        """Parse items that are separated by commas. Raises FilterError for more than `limit` items."""
        items = [item()]
        while self.accept(","):
            if len(items) == limit:
                raise self.next.exceeds(f"{limit} items in this list")
            items.append(item())
        return tuple(items)

    def parse_connectives[T](
        self, connectives: Collection[str], operand: Callable[[], T], combine: Callable[[Token, tuple[T, ...]], T]
    ) -> T:
        """Parse operands that are connected by operators of the same precedence, such as && and || in TraceQL.

        operand: function that parses an operand.
        combine: function that builds the result. It is called once for `a && b && c`, with all operands.
        """
        left, is_change = operand(), False
        while (connective := self.next).text in connectives:
            self._changes += is_change
            is_change = True
            if self._changes > _MAX_CHANGES:
                raise connective.exceeds(f"{_MAX_CHANGES} changes between {' and '.join(connectives)}")
            operands = [left]
            while self.accept(connective.text):
                operands.append(operand())
            left = combine(connective, tuple(operands))
        return left

    def parse_operators[T](
        self,
        precedence: Mapping[str, int],
        operand: Callable[[], T],
        combine: Callable[[T, Token, T], T],
        lowest: int = 0,
    ) -> T:
        """Parse an expression with binary operators, such as `a + b * c`, by precedence climbing.

        Operators of equal precedence group from the left.
        precedence: a number for each operator. Operators with greater numbers bind tighter.
        operand: function that parses an operand. combine: function that builds the result of an operator.
        """
        left = operand()
        while (level := precedence.get(self.next.text, -1)) >= lowest:
            operator = self.take()
            left = combine(left, operator, self.parse_operators(precedence, operand, combine, level + 1))
        return left


# What spans on the right side of a relation have among those on its left.
_RELATIVES: dict[str, Relative] = {">": "parent", ">>": "ancestor", "<": "child", "<<": "descendant", "~": "sibling"}
_OPPOSITES: dict[Relative, Relative] = {
    "parent": "child",
    "child": "parent",
    "ancestor": "descendant",
    "descendant": "ancestor",
    "sibling": "sibling",
}
# The engine takes twice as long to analyse a query with each further relation, and cannot be interrupted.
_MAX_RELATIONS = 8
RELATIONS = {f"{prefix}{sign}": 0 for prefix in ("", "!") for sign in _RELATIVES}
"""Relations of both languages, for `Tokens.parse_operators`."""
UNION_RELATIONS = {f"&{sign}": 0 for sign in _RELATIVES}
"""Relations of TraceQL that select the spans on both sides."""


class Relations:
    """Translates relations between sets of spans, such as `{…} >> {…}`, to conditions, and limits their number."""

    def __init__(self) -> None:
        self._count = 0

    def combine(self, left: Node, relation: Token, right: Node) -> Node:
        """Return the condition on the spans that `left >> right` selects. Raises FilterError for too many relations."""
        self._count += 1
        if self._count > _MAX_RELATIONS:
            raise relation.exceeds(f"{_MAX_RELATIONS} relations")
        relative = _RELATIVES[relation.text.lstrip("!&")]
        condition = HasRelative(relative, left)
        if relation.text.startswith("!"):
            return And((right, Not(condition)))
        if relation.text.startswith("&"):
            return Or((And((right, condition)), And((left, HasRelative(_OPPOSITES[relative], right)))))
        return And((right, condition))
