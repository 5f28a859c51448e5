"""Hints about text that was probably meant otherwise: `"conn*"` gets `conn*`, and `a | b` gets `a or b`."""

import re
from itertools import islice

from spanhouse_query.filters import LOG
from spanhouse_query.filters.ast import Everything
from spanhouse_query.filters.rewrites import find_rewrites
from spanhouse_query.http_api.problems import Problem
from spanhouse_query.traces.hints.advisor import MAX_CHECKS, Advisor, find_scope, time_limit

_MAX_REWRITES = 10
_NUMBER = re.compile("[0-9]+")


def check_quoted_wildcards(advisor: Advisor) -> None:
    for token in advisor.search.quoted_wildcards[:MAX_CHECKS]:
        message = f"the * in {token.text} is no wildcard, because it is in quotes"
        if " " in token.text:
            advisor.add_reading(f"{message}; for text with spaces, write a regular expression after =~", [])
        else:
            unquoted = token.text[1:-1]
            advisor.add_reading(message, [advisor.search.replace(token.position, token.end, unquoted)])


def check_lone_number(advisor: Advisor) -> None:
    number = advisor.search.text.strip()
    if advisor.search.subject is LOG and _NUMBER.fullmatch(number):
        message = f"{number} only matches where it stands alone; add * to find it in a word or a trace id"
        advisor.add_reading(message, [f"{number}*", f"*{number}*"])


async def check_rewrites(advisor: Advisor, deadline: float) -> None:
    """Offer the first other reading that finds a row, or that cannot be checked in time."""
    scope = find_scope(Everything(), advisor.service)
    for reading in islice(find_rewrites(advisor.search), _MAX_REWRITES):
        if reading.alternative is None or (node := advisor.parse(reading.alternative)) is None:
            continue
        is_useless = False
        try:
            with time_limit(deadline):
                is_useless = await advisor.lacks(*scope, node)
        except Problem:  # the text is no regular expression
            continue
        if not is_useless:
            advisor.add_reading(reading.message, [reading.alternative])
            return
