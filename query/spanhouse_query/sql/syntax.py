"""The check of a statement against what is allowed, on the tree that ClickHouse itself has parsed.

`EXPLAIN AST` prints a line for each node, indented by its depth. For `SELECT count() FROM spans AS s`:

    SelectQuery (children 2)
     ExpressionList (children 1)
      Function count (children 1)
       ExpressionList
     TablesInSelectQuery (children 1)
      TablesInSelectQueryElement (children 1)
       TableExpression (children 1)
        TableIdentifier spans (alias s)

Each kind of node and each function must be listed. ClickHouse also takes a bare name for a table after IN, and for a
function in place of a lambda, so these are refused.
"""

import re
from dataclasses import dataclass, field

from spanhouse_query.http_api.problems import Problem
from spanhouse_query.sql.functions import CONVERSIONS, HIGHER_ORDER, MEMBERSHIP, is_allowed
from spanhouse_query.sql.tables import TABLES

_KINDS = {
    *("SelectWithUnionQuery", "SelectIntersectExceptQuery", "SelectQuery", "Subquery", "WithElement"),
    *("TablesInSelectQuery", "TablesInSelectQueryElement", "TableExpression", "TableIdentifier"),
    *("TableJoin", "ArrayJoin", "OrderByElement", "InterpolateElement", "WindowDefinition", "WindowListElement"),
    *("ExpressionList", "Function", "Identifier", "Literal", "Asterisk", "QualifiedAsterisk"),
    *("ColumnsTransformerList", "ColumnsExceptTransformer"),
}
_COMPARISONS = {"equals", "notequals", "less", "greater", "lessorequals", "greaterorequals"}
_CLAUSES = {"Set": "SETTINGS", "SampleRatio": "SAMPLE", "ColumnsApplyTransformer": "APPLY"}
_LINE = re.compile(r"( *)(\S+) ?(.*?)( \(alias .*?\))?(?: \(children \d+\))?")
_QUOTED = re.compile(r"""'(?:[^'\\]|\\.)*'|`(?:[^`\\]|\\.)*`""")
# The tree has names without quotes. With a line break or these words, a name could pass for other nodes.
_MISLEADING_NAME = re.compile(r"^`.*(\\|\(alias|\(children)")
# A type with the state of an aggregate would name a function, and give it any bytes to read. Escapes could hide one.
_PLAIN_TYPE = re.compile(r"(?!.*aggregatefunction)([\w ,()=/+-]|\\+')*", re.IGNORECASE)
_OWN_TABLES = "the tables are spans, logs and metrics"


@dataclass(slots=True)
class _Node:
    kind: str
    name: str
    has_alias: bool
    children: list[_Node] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Uses:
    """What a statement reads.

    tables: also its common table expressions. columns: the parts of all other names, or None if it has `*`.
    """

    tables: set[str]
    columns: set[str] | None


def invalid_statement(detail: str) -> Problem:
    return Problem(400, "invalid-statement", "Invalid statement", detail, parameter="statement")


def check_text(statement: str) -> None:
    """Refuse what the tree would not show. statement: as ClickHouse has formatted it. Raises Problem."""
    if any(_MISLEADING_NAME.match(text) for text in _QUOTED.findall(statement)):
        raise invalid_statement("a name cannot contain a line break, a backslash, `(alias` or `(children`")
    if "WITH TOTALS" in _QUOTED.sub("", statement):  # the result has no place for them
        raise invalid_statement("WITH TOTALS is not allowed; WITH ROLLUP adds a row with the totals")


def check_tree(explanation: str, statement: str) -> Uses:
    """Return what a statement reads, or raise Problem. explanation: the output of `EXPLAIN AST`."""
    nodes = _parse(explanation)
    for node in nodes:
        if node.kind not in _KINDS:
            raise invalid_statement(f"{_CLAUSES.get(node.kind, node.kind)} is not allowed")
        if node.kind == "TableExpression" and node.children[0].kind == "Function":
            raise invalid_statement(f"table functions such as {node.children[0].name} are not allowed; {_OWN_TABLES}")
        if node.kind == "TableIdentifier":
            _check_table(node.name, statement)
        if node.kind == "Function":
            _check_call(node)

    tables = {node.name for node in nodes if node.kind == "TableIdentifier"}
    counted = {id(argument) for node in nodes if node.name.lower() == "count" for argument in _arguments(node)}
    if any(node.kind.endswith("Asterisk") and id(node) not in counted for node in nodes):
        return Uses(tables, None)
    return Uses(tables, {part for node in nodes if node.kind == "Identifier" for part in node.name.split(".")})


def _parse(explanation: str) -> list[_Node]:
    """Return all nodes, each with its children."""
    nodes: list[_Node] = []
    path: list[_Node] = []
    for line in explanation.removesuffix("\n").split("\n"):
        if not (match := _LINE.fullmatch(line)):
            raise invalid_statement(f"{line!r:.80} is not allowed")
        indent, kind, name, alias = match.groups()
        nodes.append(_Node(kind, name, has_alias=bool(alias)))
        path[len(indent) :] = [nodes[-1]]
        if indent:
            path[-2].children.append(nodes[-1])
    return nodes


def _check_table(name: str, statement: str) -> None:
    """Refuse a name that is no table of users, and no common table expression in any scope."""
    is_defined = re.fullmatch(r"[\w ]+", name) and re.search(
        rf"\b{name}`?( ?\([^()]*\))? AS (MATERIALIZED )?\(", statement
    )
    if name not in TABLES and not is_defined:
        raise invalid_statement(f"there is no table {name!r:.80}; {_OWN_TABLES}")


def _arguments(call: _Node) -> list[_Node]:
    return call.children[0].children if call.children else []


def _is_plain_type(node: _Node) -> bool:
    return node.kind == "Literal" and bool(_PLAIN_TYPE.fullmatch(node.name))


def _check_call(call: _Node) -> None:
    name = call.name.lower()
    arguments = _arguments(call)
    if name == "lambda":
        if call.has_alias:  # it would replace the function with that name, also in the definitions of the tables
            raise invalid_statement("a lambda cannot have a name; write it where it is used")
    elif not is_allowed(name):
        raise invalid_statement(f"the function {call.name!r:.80} does not exist, or is not allowed")
    elif name in CONVERSIONS and not (arguments and _is_plain_type(arguments[-1])):
        raise invalid_statement(f"the last argument of {call.name} must be a plain type, such as 'Float64'")
    elif name in _COMPARISONS and any(argument.name.lower().startswith("tointerval") for argument in arguments):
        # ClickHouse would take INTERVAL 1 SECOND for the number 1.
        raise invalid_statement("an interval cannot be compared; duration is in nanoseconds, so a second is 1e9")
    elif name in MEMBERSHIP and any(argument.kind == "Identifier" for argument in arguments[1:]):
        raise invalid_statement("IN takes values or a SELECT, but no name; for an array, use has(array, value)")
    elif (
        name in HIGHER_ORDER and len(arguments) > 1 and (arguments[0].kind, arguments[0].name) != ("Function", "lambda")
    ):
        raise invalid_statement(f"the first argument of {call.name} must be a lambda, such as x -> x > 0")
