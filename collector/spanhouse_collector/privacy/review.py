"""Warnings about valid privacy rules that probably have no effect."""

import re
from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase
from itertools import chain

from spanhouse_runtime.invisible_characters import name_invisible

from spanhouse_collector.privacy.mistakes import describe_mistake
from spanhouse_collector.privacy.rules import Rule

# Values can be any text, so only typographic quotes around them and the anchors of regular expressions are suspect.
_MISTYPED_VALUE = re.compile(r"[\u2018-\u201f].*[\u2018-\u201f]|(?:\^|\.\*).*|.*\$")


def review_rules(rules: Sequence[Rule]) -> list[str]:
    """Return the warnings about a list of rules, each after the origin of its rule."""
    warnings = []
    for index, rule in enumerate(rules):
        problems = chain(_find_mistakes(rule), _find_shadowed(rule, rules[:index]))
        warnings += [f"{rule.origin}: {problem}" for problem in problems]
    return warnings


def _find_mistakes(rule: Rule) -> Iterator[str]:
    yield from filter(None, map(describe_mistake, (*rule.patterns, *rule.conditions)))
    for value in chain.from_iterable(rule.conditions.values()):
        if name_invisible(value) or _MISTYPED_VALUE.fullmatch(value):
            yield f"{value!a:.100} probably matches nothing: each character except * must be in the value"


def _find_shadowed(rule: Rule, earlier_rules: Sequence[Rule]) -> Iterator[str]:
    """Find the names that an earlier `keep` leaves unprotected. Its `*` does not reach texts such as `span:name`."""
    if rule.action in ("keep", "scrub"):
        return
    exempt_patterns = [pattern for earlier in earlier_rules if earlier.action == "keep" for pattern in earlier.patterns]
    for pattern in rule.patterns:
        if ":" not in pattern and any(fnmatchcase(pattern, exempt) for exempt in exempt_patterns):
            yield f"{pattern!a:.100} has no effect after a `keep` that matches it, because the first rule decides"
