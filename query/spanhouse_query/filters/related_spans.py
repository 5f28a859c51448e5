"""SQL conditions on a span that depend on other spans of its trace, such as its parent."""

from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_query.filters.ast import Relative
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE

_MAX_GENERATIONS = 250
_MAX_PASSED = 100  # parents can form a cycle
_HAS_PARENT = "parent_span_id != toFixedString('', 8)"


def spans_with(condition: str, columns: str, spans: str = SPANS_IN_RANGE) -> str:
    """Return an SQL subquery for those of some spans that satisfy an SQL condition."""
    return f"SELECT {columns} FROM spans_v2 PREWHERE {spans} AND ({condition})"


def in_trace(condition: str, spans: str = SPANS_IN_RANGE) -> str:
    """Return an SQL condition for all spans of those traces in which at least one of `spans` satisfies `condition`."""
    return f"trace_id IN ({spans_with(condition, 'trace_id', spans)})"


def has_relative(relative: Relative, condition: str) -> str:
    """Return an SQL condition for spans with a relative that satisfies `condition`, except ancestors."""
    match relative:
        case "parent":
            return f"(trace_id, parent_span_id) IN ({spans_with(condition, 'trace_id, span_id')})"
        case "child":
            return f"(trace_id, span_id) IN ({spans_with(condition, 'trace_id, parent_span_id')})"
        case "sibling":
            return _has_sibling(condition)
        case "inner":
            return _has_inner(condition)
        case _:
            return f"(trace_id, span_id) IN ({_climbing(condition)} SELECT trace, at FROM climbing)"


def has_ancestor(condition: str, candidates: str) -> str:
    """Return an SQL condition for spans with an ancestor that satisfies `condition`.

    candidates: SQL condition on the spans whose ancestors are read. The fewer they are, the faster the query is.
    """
    ancestors = spans_with(condition, "trace_id, span_id")
    return f"""(trace_id, span_id) IN ({_climbing(candidates)}
    SELECT trace, origin FROM climbing WHERE (trace, at) IN ({ancestors}))"""


def isolate_subquery(condition: str) -> str:
    """Return an equal condition for `… IN (subquery)`, whose subquery the engine analyses by itself.

    Each level of IN within IN doubles the time of the analysis, which cannot be interrupted. A view ends the doubling.
    """
    left, _, subquery = condition.partition(" IN ")
    return f"{left} IN (SELECT * FROM view{subquery})"


def span_parents(condition: str, spans: str = SPANS_IN_RANGE) -> str:
    """Return an SQL subquery for the ids, the parents and the starts of some spans."""
    return spans_with(condition, f"trace_id, span_id, parent_span_id, {START_NS} AS started", spans)


def marked_ancestors(marked: str, spans: str) -> str:
    """Return an SQL subquery for (trace, span, identity) that tells which marked spans have an equal one below them.

    With the chain a, b, c, d, in which b and d are marked with x, it has (c, x), (b, x) and (a, x). So b is above
    another x, and d is not. It leaves out marks whose spans all have one parent, and does not climb further than to
    a span that starts before all of them. This saves most steps.

    marked: subquery for `trace`, `identity`, `parent_span_id` and `started`. spans: from `span_parents`.
    """
    return f"""
    WITH RECURSIVE passed AS
    (
        SELECT trace, identity, arrayJoin(parents) AS ancestor, earliest, 1::UInt64 AS steps
        FROM
        (
            SELECT trace, identity, groupUniqArray(parent_span_id) AS parents, min(started) AS earliest
            FROM ({marked})
            GROUP BY trace, identity
            HAVING length(parents) > 1
        )
        UNION ALL
        SELECT DISTINCT p.trace, p.identity, s.parent_span_id, p.earliest, p.steps + 1
        FROM ({spans}) AS s
        INNER JOIN passed AS p ON s.trace_id = p.trace AND s.span_id = p.ancestor
        WHERE s.started >= p.earliest AND p.steps < {_MAX_PASSED}
    )
    SELECT trace, ancestor, identity FROM passed"""


def _has_inner(condition: str) -> str:
    """Return an SQL condition that tells which spans that satisfy `condition` are above another in their service."""
    # A part of a span in Zipkin's format can be its own parent.
    columns = f"trace_id AS trace, cityHash64(service) AS identity, parent_span_id, {START_NS} AS started"
    marked = spans_with(f"parent_span_id != span_id AND {condition}", columns)
    return f"(trace_id, span_id, cityHash64(service)) IN ({marked_ancestors(marked, span_parents(_HAS_PARENT))})"


def _has_sibling(condition: str) -> str:
    """Return an SQL condition for spans with a sibling, other than the span itself, that satisfies `condition`."""
    children = spans_with(_HAS_PARENT, f"trace_id, span_id, parent_span_id, {condition} AS satisfies")
    return f"""(trace_id, span_id) IN (
    SELECT trace_id, child.1 FROM
    (
        SELECT trace_id, groupArray((span_id, satisfies)) AS children, sum(satisfies) AS satisfying
        FROM ({children})
        GROUP BY trace_id, parent_span_id
        HAVING satisfying > 0
    )
    ARRAY JOIN children AS child
    WHERE satisfying > child.2)"""


def _climbing(condition: str) -> str:
    """Return a recursive SQL table `climbing` with the ancestors of all spans that satisfy `condition`.

    Each row leads from a span (`origin`) to one of its ancestors (`at`). In invalid traces, spans can be their own
    ancestors.
    Brent's algorithm ends such a circle: `met` is the ancestor after 1, 2, 4, … steps, and reaching it again ends the
    search.
    """
    return f"""
    WITH RECURSIVE climbing AS
    (
        SELECT trace_id AS trace, span_id AS origin, parent_span_id AS at, 1 AS steps, at AS met
        FROM spans_v2 WHERE {SPANS_IN_RANGE} AND {_HAS_PARENT} AND {condition}
        UNION ALL
        SELECT c.trace, c.origin, s.parent_span_id, c.steps + 1,
            if(bitCount(c.steps + 1) = 1, s.parent_span_id, c.met)
        FROM (SELECT trace_id, span_id, parent_span_id FROM spans_v2 WHERE {SPANS_IN_RANGE} AND {_HAS_PARENT}) AS s
        INNER JOIN climbing AS c ON s.trace_id = c.trace AND s.span_id = c.at
        WHERE c.steps < {_MAX_GENERATIONS} AND s.parent_span_id != c.met
    )"""
