"""SQL that compares the text of a label, or converts it to a number."""

from spanhouse_runtime.regex import matches_whole

from spanhouse_query.compat.loki.statement import Statement, let
from spanhouse_query.compat.loki.syntax import Comparison, IpRange, Unit
from spanhouse_query.compat.loki.template_functions import BYTE_UNITS
from spanhouse_query.filters.durations import seconds_sql
from spanhouse_query.metrics.series import Matcher

_MAX_EXACT_INTEGER = 1 << 53
_ADDRESS = r"\d+(?:\.\d+){3}|[0-9a-fA-F]{0,4}(?::[0-9a-fA-F]{0,4}){2,7}(?:(?:\.\d+){3})?"


def matches(matcher: Matcher, text: str) -> bool:
    """Return whether a text is the one that a matcher names. The caller negates the result for != and !~."""
    return matches_whole(f"(?s){matcher.value}", text) if "~" in matcher.operator else text == matcher.value


def matches_sql(statement: Statement, matcher: Matcher, text: str) -> str:
    """Return the SQL for `matches`."""
    if "~" not in matcher.operator:
        return f"{text} = {statement.bind(matcher.value)}"
    shortcuts = {".*": "true", ".+": f"{text} != ''"}
    return shortcuts.get(matcher.value) or f"match({text}, {statement.bind(f'^(?:{matcher.value})$')})"


def number_sql(statement: Statement, text: str, unit: Unit) -> str:
    """Return SQL for a number, seconds or bytes. It is NULL if the text has another form."""
    if unit == "number":
        return f"toFloat64OrNull({text})"
    if unit == "duration":
        return seconds_sql(text, statement.bind)
    units = statement.bind([*BYTE_UNITS], "Array(String)")
    factors = statement.bind([*BYTE_UNITS.values()], "Array(Float64)")
    factor = f"nullIf(transform(lower(trimLeft(text, '0123456789. ')), {units}, {factors}, 0.), 0)"
    return let("text", f"replaceAll({text}, ',', '')", f"floor(toFloat64OrNull(extract(text, '^[0-9.]+')) * {factor})")


def comparison_sql(statement: Statement, comparison: Comparison, text: str) -> str:
    """Return SQL that is false for a missing label, and true for one that is not a number."""
    literal, operator = statement.bind(comparison.value), comparison.operator
    left, right = (number_sql(statement, side, comparison.unit) for side in ("label", literal))
    if comparison.unit == "duration":
        right = f"toFloat64({literal}) / 1e9"
    results = [f"{left} {operator} {right}", "label != ''"]
    is_integer = comparison.unit == "number" and comparison.value.removeprefix("-").isdecimal()
    if is_integer and abs(float(comparison.value)) >= _MAX_EXACT_INTEGER:
        results.insert(0, f"toInt128OrNull(label) {operator} toInt128OrNull({literal})")
    return let("label", text, f"coalesce({', '.join(results)})")


def has_address_sql(statement: Statement, addresses: IpRange, text: str) -> str:
    """Return SQL for whether an address of a range occurs in a text."""
    first, last = (f"toIPv6({statement.bind(address)})" for address in addresses)
    is_in_range = f"ifNull(toIPv6OrNull(word) BETWEEN {first} AND {last}, false)"
    return f"arrayExists(word -> {is_in_range}, extractAll({text}, {statement.bind(_ADDRESS)}))"
