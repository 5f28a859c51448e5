"""Matchers on the ends of calls that also select a queue or database by its former name."""

import re
from collections.abc import Sequence

from spanhouse_query.metrics.clickhouse.matchers import filter_values
from spanhouse_query.metrics.series.selector import Alternatives, Matcher
from spanhouse_query.service_map.former_names import Renaming, list_renamings
from spanhouse_query.store_access.reader import Reader

NODE_LABELS = ("client", "server")
_SPECIAL_CHARACTER = re.compile(r"[\\.+*?()|\[\]{}^$]")


async def add_current_names(reader: Reader, alternatives: Alternatives) -> Alternatives:
    """Return matchers that also name the nodes whose former names they match."""
    if not any(matcher.name in NODE_LABELS for matchers in alternatives for matcher in matchers):
        return alternatives
    renamings = list_renamings(await reader.fetch_node_names())
    distinct = {matcher for matchers in alternatives for matcher in matchers}
    extended = {matcher: await _extend(reader, matcher, renamings) for matcher in distinct}
    return tuple(tuple(extended[matcher] for matcher in matchers) for matchers in alternatives)


async def _extend(reader: Reader, matcher: Matcher, renamings: Sequence[Renaming]) -> Matcher:
    if matcher.name not in NODE_LABELS or not renamings:
        return matcher
    is_negated, is_regex = matcher.operator.startswith("!"), "~" in matcher.operator
    positive = Matcher(matcher.name, "=~" if is_regex else "=", matcher.value)
    names = {name for renaming in renamings for name in (renaming.former, renaming.current)}
    matching = await filter_values(reader, sorted(names), [positive])
    # To leave out a node that another one has joined would hide calls that the matcher never meant.
    applicable = (renaming for renaming in renamings if renaming.is_split or not is_negated)
    missing = {renaming.current for renaming in applicable if renaming.former in matching} - matching
    if not missing:
        return matcher
    pattern = f"(?:{matcher.value})" if is_regex else _escape(matcher.value)
    return Matcher(matcher.name, "!~" if is_negated else "=~", "|".join([pattern, *map(_escape, sorted(missing))]))


def _escape(text: str) -> str:
    return _SPECIAL_CHARACTER.sub(r"\\\g<0>", text)
