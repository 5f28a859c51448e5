"""Routes that no alert can reach."""

import re
from collections.abc import Iterator, Sequence

from spanhouse_alerting.records.matchers import Matcher, format_matchers
from spanhouse_alerting.routing.alertmanager_file import AlertmanagerFile, Route

_ALTERNATIVES = re.compile(r"[\w |:/-]*")


def unreachable_routes(file: AlertmanagerFile) -> list[str]:
    """Describe each route whose matchers contradict each other or are covered by an earlier route without `continue`.

    Every reported route is unreachable. Some are missed, because regular expressions are compared only if they are
    equal or list alternatives, and earlier routes are considered one by one.
    """
    return list(_check_children(file.route, "route", ()))


def _check_children(parent: Route, path: str, inherited: tuple[Matcher, ...]) -> Iterator[str]:
    final_routes: dict[str, tuple[Matcher, ...]] = {}
    for index, route in enumerate(parent.routes):
        position, own = f"{path}.routes[{index}]", route.all_matchers
        conditions = inherited + own
        opening = f"{position} {format_matchers(own)} is unreachable"
        covering = [name for name, other in final_routes.items() if all(_implies(conditions, part) for part in other)]
        if contradicted := [matcher for matcher in conditions if _contradicts(conditions, matcher)]:
            yield f"{opening}: no value of {contradicted[0].name} satisfies its matchers and those of its parents"
        elif covering:
            yield f"{opening}: {covering[0]} takes all its alerts and does not have continue: true"
        else:
            yield from _check_children(route, position, conditions)
        if not route.continue_:
            final_routes[position] = own


def _possible_values(conditions: Sequence[Matcher], name: str) -> list[str] | None:
    """Return the values of a label that satisfy all conditions, or None if these do not list the values."""
    matchers = [matcher for matcher in conditions if matcher.name == name]
    for matcher in matchers:
        if matcher.operator == "=" or (matcher.operator == "=~" and _ALTERNATIVES.fullmatch(matcher.value)):
            values = matcher.value.split("|") if matcher.is_regex else [matcher.value]
            return [value for value in values if all(other.accepts(value) for other in matchers)]
    return None


def _implies(conditions: Sequence[Matcher], matcher: Matcher) -> bool:
    if matcher in conditions or (matcher.operator, matcher.value) == ("=~", ".*"):
        return True
    values = _possible_values(conditions, matcher.name)
    return values is not None and all(map(matcher.accepts, values))


def _contradicts(conditions: Sequence[Matcher], matcher: Matcher) -> bool:
    opposite = Matcher(matcher.name, "!~" if matcher.is_regex else "!=", matcher.value)
    return (matcher.is_equal and opposite in conditions) or _possible_values(conditions, matcher.name) == []
